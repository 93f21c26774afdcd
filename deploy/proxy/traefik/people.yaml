# An application with user sign-in behind Traefik 3 (ForwardAuth), for the file provider. Tested with
# Traefik 3.7. Replace the host name and the addresses of Halos and the application. Start Halos with
# --public-url, and with --trusted-proxies and Traefik's address. No name here collides with one in
# dynamic.yaml.
http:
  middlewares:
    signed-in:
      forwardAuth:
        # A page navigation is redirected to the sign-in and returns here; a script gets 401. To allow
        # only certain groups, add &group=ops,admins
        address: http://127.0.0.1:8080/api/v1/auth/session?login=redirect
        trustForwardHeader: false
        # Otherwise Traefik resolves a relative redirect against the address above.
        preserveLocationHeader: true
        # Traefik adds X-Forwarded-For, -Method, -Proto, -Host and -Uri itself.
        authRequestHeaders:
          - Cookie
          - Accept
          - Sec-Fetch-Mode
          - X-Request-Id
          - Traceparent
        # Matching request headers are deleted, then those from Halos are set. Many applications read
        # X_Halo-User as X-Halo-User, so names with such characters are deleted too, as nginx does.
        authResponseHeadersRegex: "(?i)halo|[^a-z0-9-]"
    # Halos' HTTP library rejects 99 or more headers. Traefik has no header allowlist, but
    # forwardAuth deletes the request headers that match a pattern. The template builds the
    # pattern of all names except those in $keep.
    sign-in-headers:
      forwardAuth:
        address: http://127.0.0.1:8080/healthz
        authRequestHeaders: [X-Request-Id]
        authResponseHeadersRegex: >-
          (?i)^(?:$
          {{- $keep := list "accept" "content-type" "cookie" "origin" "sec-fetch-mode"
            "sec-fetch-site" "x-forwarded-for" "x-forwarded-proto" "x-request-id" }}
          {{- $next := dict }}
          {{- range $name := $keep }}{{ range $at := until (len $name) }}
            {{- $start := substr 0 $at $name }}
            {{- $_ := set $next $start (printf "%s\\x%x" (get $next $start) (index $name $at)) }}
          {{- end }}{{ end }}
          {{- range $start, $letters := $next }}|{{ $start }}(?:[^{{ $letters }}]|$){{ end }}
          {{- range $keep }}|{{ . }}.{{ end }})
    # Forward the body complete and with a Content-Length. Halos accepts at most 64 KB.
    sign-in-body:
      buffering:
        maxRequestBodyBytes: 65536
  routers:
    people:
      # A proxy deletes the headers that Connection lists, which could include the identity. Traefik
      # 3.7 does so before the check; for a version that keeps the list, this rule returns 404.
      rule: Host(`app.example.com`) && !HeaderRegexp(`Connection`, `(?i)halo`)
      entryPoints: [websecure]
      tls: {}
      middlewares: [signed-in]
      service: people-application
    # Sign-in and sign-out. The longer rule takes precedence.
    sign-in:
      rule: Host(`app.example.com`) && !HeaderRegexp(`Connection`, `(?i)halo`) && PathPrefix(`/auth/`)
      entryPoints: [websecure]
      tls: {}
      middlewares: [sign-in-headers, sign-in-body]
      service: sign-in
  services:
    # Traefik cannot remove a single cookie, so the application sees the session and could use it at
    # Halos. Give a less trusted application its own host and start Halos with --cookie-domain: the
    # cookie that it sees there is valid only for the forward-auth check.
    people-application:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:3000
    # Do not add passiveHealthCheck: failed client requests would then mark Halos as down.
    sign-in:
      loadBalancer:
        serversTransport: sign-in
        servers:
          - url: http://127.0.0.1:8080
  serversTransports:
    sign-in:
      forwardingTimeouts:
        dialTimeout: 300ms
        responseHeaderTimeout: 30s
        # Halos closes an idle connection after about 12 s. Traefik must close it first.
        idleConnTimeout: 8s
