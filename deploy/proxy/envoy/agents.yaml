# An application for agents behind Envoy 1.36 or newer (HTTP ext_authz). UNTESTED: written from the
# v3 API reference. Replace the host name, the certificate, the audience, the replicas and the
# application. Start Halos with --trusted-proxies and Envoy's address.
static_resources:
  listeners:
    - name: agents
      address: { socket_address: { address: 0.0.0.0, port_value: 443 } }
      filter_chains:
        - transport_socket:
            name: envoy.transport_sockets.tls
            typed_config:
              "@type": type.googleapis.com/envoy.extensions.transport_sockets.tls.v3.DownstreamTlsContext
              common_tls_context:
                tls_certificates:
                  - certificate_chain: { filename: /etc/ssl/agents.example.com/fullchain.pem }
                    private_key: { filename: /etc/ssl/agents.example.com/key.pem }
          filters:
            - name: envoy.filters.network.http_connection_manager
              typed_config:
                "@type": type.googleapis.com/envoy.extensions.filters.network.http_connection_manager.v3.HttpConnectionManager
                stat_prefix: agents
                # The socket's address is appended to X-Forwarded-For. Halos trusts only that last
                # entry.
                use_remote_address: true
                max_request_headers_kb: 12
                # ext_authz checks the upgrade request like any other.
                upgrade_configs:
                  - upgrade_type: websocket
                common_http_protocol_options:
                  # Halos' HTTP library rejects 99 or more headers, and Envoy adds some.
                  max_headers_count: 80
                  # Many applications read an underscore in a header name as a hyphen.
                  headers_with_underscores_action: DROP_HEADER
                # ext_authz creates its own response if Halos returns a 5xx or is unreachable.
                local_reply_config:
                  mappers:
                    - filter:
                        status_code_filter:
                          comparison:
                            { op: EQ, value: { default_value: 503, runtime_key: halos_away } }
                      headers_to_add:
                        - header: { key: retry-after, value: "1" }
                          append_action: OVERWRITE_IF_EXISTS_OR_ADD
                http_filters:
                  # Delete identity headers that the client sent, in any spelling: many applications
                  # read X.Halo.User as X-Halo-User. Envoy has already removed the headers that
                  # Connection lists, and does not forward that list.
                  - name: delete-identity-headers
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.header_mutation.v3.HeaderMutation
                      mutations:
                        request_mutations:
                          - remove_on_match: { key_matcher: { contains: halo } }
                  - name: envoy.filters.http.header_mutation
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.header_mutation.v3.HeaderMutation
                      mutations:
                        request_mutations:
                          # Applications can confuse names with characters other than letters,
                          # digits and hyphens. The pattern leaves pseudo-headers such as :path.
                          - remove_on_match:
                              key_matcher: { safe_regex: { regex: "[a-z0-9-]*[^a-z0-9:-].*" } }
                  - name: envoy.filters.http.ext_authz
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthz
                      # Fail closed if Halos is unreachable.
                      failure_mode_allow: false
                      status_on_error: { code: ServiceUnavailable }
                      # In addition to Authorization, which is always sent.
                      allowed_headers:
                        patterns:
                          - exact: x-request-id
                          - exact: traceparent
                          - exact: x-forwarded-for
                      http_service:
                        server_uri: { uri: http://halos, cluster: halos, timeout: 3s }
                        # Halos ignores what follows `path=`, where Envoy appends the client's path
                        # and query. To require scopes, insert scope=read+write& before it.
                        path_prefix: /api/v1/auth/agent?audience=https://tools.example.com&path=
                        authorization_response:
                          allowed_upstream_headers:
                            patterns:
                              - exact: x-halo-agent
                              - exact: x-halo-root
                              - exact: x-halo-user
                          # For 401, 403 and 429, which go to the client with their body.
                          allowed_client_headers:
                            patterns:
                              - exact: www-authenticate
                              - exact: retry-after
                              - exact: content-type
                              - exact: cache-control
                              - exact: x-request-id
                  - name: envoy.filters.http.router
                    typed_config:
                      "@type": type.googleapis.com/envoy.extensions.filters.http.router.v3.Router
                route_config:
                  virtual_hosts:
                    - name: agents
                      domains: [agents.example.com]
                      routes:
                        # The routes that agents call to obtain tokens, and halod in a CI job. The
                        # rest of the Halos API stays private. There are several routes, because Envoy
                        # limits the size of a regex. They keep X-Halo-Client, which the hook sends.
                        # Generated: Envoy paths of agents
                        - match:
                            safe_regex:
                              regex: "/([.]well-known/jwks[.]json|[.]well-known/oauth-authorization-server)"
                          route: { cluster: halos }
                          typed_per_filter_config:
                            envoy.filters.http.ext_authz:
                              "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthzPerRoute
                              disabled: true
                            delete-identity-headers:
                              "@type": type.googleapis.com/envoy.config.route.v3.FilterConfig
                              disabled: true
                        - match:
                            safe_regex:
                              regex: "/api/v1/(agent-credentials|decisions/[^/]+|halod|hooks|hooks/calls)"
                          route: { cluster: halos }
                          typed_per_filter_config:
                            envoy.filters.http.ext_authz:
                              "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthzPerRoute
                              disabled: true
                            delete-identity-headers:
                              "@type": type.googleapis.com/envoy.config.route.v3.FilterConfig
                              disabled: true
                        - match:
                            safe_regex:
                              regex: "/(api/v1/(hooks/calls/[^/]+/cancel|hooks/run)|oauth/token)"
                          route: { cluster: halos }
                          typed_per_filter_config:
                            envoy.filters.http.ext_authz:
                              "@type": type.googleapis.com/envoy.extensions.filters.http.ext_authz.v3.ExtAuthzPerRoute
                              disabled: true
                            delete-identity-headers:
                              "@type": type.googleapis.com/envoy.config.route.v3.FilterConfig
                              disabled: true
                        # End
                        - match: { prefix: / }
                          route: { cluster: application }
                          # Keep the credential from the application. A route deletes headers after
                          # the filters have run.
                          request_headers_to_remove: [authorization]
  clusters:
    - name: halos
      type: STRICT_DNS
      connect_timeout: 0.3s
      lb_policy: ROUND_ROBIN
      load_assignment:
        cluster_name: halos
        endpoints:
          - lb_endpoints:
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 8080 } } }
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 8081 } } }
      # Only this check marks a replica as down. Do not add outlier_detection: failed client requests
      # would then do so.
      health_checks:
        - timeout: 2s
          interval: 1s
          unhealthy_threshold: 1
          healthy_threshold: 1
          http_health_check: { path: /readyz }
      typed_extension_protocol_options:
        envoy.extensions.upstreams.http.v3.HttpProtocolOptions:
          "@type": type.googleapis.com/envoy.extensions.upstreams.http.v3.HttpProtocolOptions
          # Halos closes an idle connection after about 12 s. Envoy must close it first.
          common_http_protocol_options: { idle_timeout: 8s }
          explicit_http_config: { http_protocol_options: {} }
    - name: application
      type: STRICT_DNS
      connect_timeout: 1s
      load_assignment:
        cluster_name: application
        endpoints:
          - lb_endpoints:
              - endpoint: { address: { socket_address: { address: 127.0.0.1, port_value: 3000 } } }
