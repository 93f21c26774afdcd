{{/*
Repeats the validation in values.schema.json, because some tools render without checking the schema.
*/}}
{{- define "halos.refusals" -}}
{{- $fullname := include "halos.fullname" . -}}
{{- if not (regexMatch "^[a-z]([-a-z0-9]*[a-z0-9])?$" $fullname) -}}
{{- printf "%q cannot name a Service: set fullnameOverride to lowercase letters, digits and hyphens, starting with a letter" $fullname | fail -}}
{{- end -}}
{{- range $name, $values := dict "server" .Values.server "shadow" .Values.shadow -}}
{{- if $values.enabled -}}
{{- $database := $values.database.existingSecret -}}
{{- $migrate := $values.database.migrateJob -}}
{{- if and (gt (int $values.replicas) 1) (not $database) -}}
{{- printf "%s.replicas: more than one replica requires %s.database.existingSecret" $name $name | fail -}}
{{- end -}}
{{- if and $database $values.persistence.enabled -}}
{{- printf "%s: set persistence.enabled to false when using a database" $name | fail -}}
{{- end -}}
{{- if not (or $database $values.persistence.enabled) -}}
{{- printf "%s: requires persistence.enabled or database.existingSecret" $name | fail -}}
{{- end -}}
{{- if and $database (not $values.secrets.existingSecret) -}}
{{- printf "%s.secrets.existingSecret: all replicas on a database need the same secrets" $name | fail -}}
{{- end -}}
{{- if and $values.ingress.enabled (not $values.ingress.hosts) -}}
{{- printf "%s.ingress.hosts: specify at least one host" $name | fail -}}
{{- end -}}
{{- if and $migrate.enabled (not $migrate.existingSecret) -}}
{{- printf "%s.database.migrateJob.existingSecret: requires a Secret with the table owner's URL" $name | fail -}}
{{- end -}}
{{- if and $migrate.enabled (not $database) -}}
{{- printf "%s.database.migrateJob: requires %s.database.existingSecret" $name $name | fail -}}
{{- end -}}
{{- if and $migrate.enabled (eq $migrate.existingSecret $database) -}}
{{- printf "%s.database.migrateJob.existingSecret: must differ from database.existingSecret" $name | fail -}}
{{- end -}}
{{- if and $database $.Values.networkPolicy.enabled (not $.Values.networkPolicy.databaseEgress.to) -}}
{{- fail "networkPolicy.databaseEgress.to: required so that pods can reach the database" -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- range $name, $key := omit .Values.server.secrets "existingSecret" -}}
{{- if and $key (not $.Values.server.secrets.existingSecret) -}}
{{- printf "server.secrets.%s: names a key of server.secrets.existingSecret, which is not set" $name | fail -}}
{{- end -}}
{{- end -}}
{{- with .Values.server.auditRetention -}}
{{- if and .deleteAfter (not .archiveAfter) -}}
{{- fail "server.auditRetention.deleteAfter: requires archiveAfter" -}}
{{- end -}}
{{- if and .archiveAfter $.Values.server.database.existingSecret (not .existingClaim) -}}
{{- fail "server.auditRetention.existingClaim: with a database, archives need a PVC that all replicas mount" -}}
{{- end -}}
{{- end -}}
{{- with .Values.server.policy -}}
{{- if and .existingConfigMap .directory -}}
{{- fail "server.policy: existingConfigMap and directory are mutually exclusive" -}}
{{- end -}}
{{- if and (.gitSync).repository (or .existingConfigMap .directory) -}}
{{- fail "server.policy: gitSync cannot be combined with existingConfigMap or directory" -}}
{{- end -}}
{{- if and (.gitSync).repository (semverCompare "<1.29.0-0" $.Capabilities.KubeVersion.Version) -}}
{{- fail "server.policy.gitSync: requires Kubernetes 1.29 or later" -}}
{{- end -}}
{{- end -}}
{{- if and .Values.shadow.enabled (not .Values.shadow.config.existingConfigMap) -}}
{{- fail "shadow.config.existingConfigMap: requires a ConfigMap with the key shadow.yaml" -}}
{{- end -}}
{{- if and .Values.shadow.enabled .Values.shadow.killList.enabled (not .Values.shadow.secrets.existingSecret) -}}
{{- fail "shadow.killList: requires shadow.secrets.existingSecret with the key gateway-token" -}}
{{- end -}}
{{- end -}}
