# Three replicas on PostgreSQL, migrated by the chart, with monitoring and network policies.
image:
  repository: registry.example.com/halos
server:
  replicas: 3
  persistence:
    enabled: false
  database:
    existingSecret: halos-database
    caSecret: halos-database-ca
    migrateJob:
      enabled: true
      existingSecret: halos-database-owner
  publicUrl: https://halo.example.com
  secrets:
    existingSecret: halos-secrets
    tokenKey: token-key.pem
  policy:
    existingConfigMap: halos-policy
  trustedProxies: [10.0.0.0/8, "fd00::/8"]
  ingress:
    enabled: true
    className: nginx
    hosts:
      - host: halo.example.com
    tls:
      - secretName: halo-tls
        hosts: [halo.example.com]
serviceMonitor:
  enabled: true
  labels:
    release: prometheus
networkPolicy:
  enabled: true
  databaseEgress:
    to:
      - podSelector:
          matchLabels:
            cnpg.io/cluster: halos
