# An application for agents behind Traefik 3 (ForwardAuth), for the file provider. Tested with
# Traefik 3.7. Replace the host name, the audience and the addresses of Halos and the application.
# Start Halos with --trusted-proxies and Traefik's address. No name here collides with one in the
# other shipped files.
http:
  middlewares:
    halos-agent:
      forwardAuth:
        # One address: with several replicas, use a load balancer that checks /readyz. Any response
        # but 2xx goes to the client unchanged. If Halos is unreachable, Traefik returns 500.
        # To require scopes, append &scope=read+write.
        address: http://127.0.0.1:8080/api/v1/auth/agent?audience=https://tools.example.com
        trustForwardHeader: false
        # Traefik adds X-Forwarded-For, -Method, -Proto, -Host and -Uri itself.
        authRequestHeaders:
          - Authorization
          - X-Request-Id
          - Traceparent
        # Matching request headers are deleted, then those from Halos are set. Many applications read
        # X_Halo-User as X-Halo-User, so names with such characters are deleted too, as nginx does.
        authResponseHeadersRegex: "(?i)halo|[^a-z0-9-]"
    without-agent-token:
      headers:
        customRequestHeaders:
          # An empty value deletes the header: keep the credential from the application.
          Authorization: ""
    # Halos' HTTP library rejects 99 or more headers. Traefik has no header allowlist, but
    # forwardAuth deletes the request headers that match a pattern. The template builds the
    # pattern of all names except those in $keep.
    agent-tokens-headers:
      forwardAuth:
        address: http://127.0.0.1:8080/healthz
        authRequestHeaders: [X-Request-Id]
        authResponseHeadersRegex: >-
          (?i)^(?:$
          {{- $read := list "user-agent" "x-halo-client" }}
          {{- $keep := concat $read (list "authorization" "content-type" "idempotency-key"
            "traceparent" "x-forwarded-for" "x-request-id") }}
          {{- $next := dict }}
          {{- range $name := $keep }}{{ range $at := until (len $name) }}
            {{- $start := substr 0 $at $name }}
            {{- $_ := set $next $start (printf "%s\\x%x" (get $next $start) (index $name $at)) }}
          {{- end }}{{ end }}
          {{- range $start, $letters := $next }}|{{ $start }}(?:[^{{ $letters }}]|$){{ end }}
          {{- range $keep }}|{{ . }}.{{ end }})
    # Forward the body complete and with a Content-Length. A hook's call can have 2 MiB.
    agent-tokens-body:
      buffering:
        maxRequestBodyBytes: 2097152
  routers:
    agent-site:
      # A proxy deletes the headers that Connection lists, which could include the identity. Traefik
      # 3.7 does so before the check; for a version that keeps the list, this rule returns 404.
      rule: Host(`tools.example.com`) && !HeaderRegexp(`Connection`, `(?i)halo`)
      entryPoints: [websecure]
      tls: {}
      middlewares: [halos-agent, without-agent-token]
      service: agent-application
    # The routes that agents call to obtain tokens, and halod in a CI job. The rest of the Halos API
    # stays private. The longer rule takes precedence.
    agent-tokens:
      rule: >-
        Host(`tools.example.com`) && !HeaderRegexp(`Connection`, `(?i)halo`)
        && PathRegexp(`^/(api/v1/(agent-credentials|decisions/[^/]+|halod|hooks|hooks/calls|hooks/calls/[^/]+/cancel|hooks/run)|[.]well-known/jwks[.]json|[.]well-known/oauth-authorization-server|oauth/token)$`)
      entryPoints: [websecure]
      tls: {}
      middlewares: [agent-tokens-headers, agent-tokens-body]
      service: agent-tokens
  services:
    agent-application:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:3000
    # Do not add passiveHealthCheck: failed client requests would then mark Halos as down.
    agent-tokens:
      loadBalancer:
        serversTransport: agent-tokens
        servers:
          - url: http://127.0.0.1:8080
  serversTransports:
    agent-tokens:
      forwardingTimeouts:
        dialTimeout: 300ms
        responseHeaderTimeout: 10s
        # Halos closes an idle connection after about 12 s. Traefik must close it first.
        idleConnTimeout: 8s
