apiVersion: v2
name: halos
description: A control plane for fleets of AI agents, as a single server or a highly available cluster on PostgreSQL.
type: application
version: 3.0.0
appVersion: 3.0.0
# The -0 suffix also matches managed cluster versions, such as 1.29.4-gke.100.
kubeVersion: ">=1.25.0-0"
