# One replica that reaches other hosts through a proxy with a login, and trusts a private CA.
image:
  repository: registry.example.com/halos
server:
  outbound:
    proxy: http://proxy.example.com:3128
    noProxy: [.svc, .cluster.local, 10.0.0.0/8]
    proxySecret: halos-proxy
    caConfigMap: company-ca
