{{- define "halos.server.args" -}}
{{- $values := .values -}}
{{- $host := include "halos.listen-host" . -}}
- serve
- {{ printf "--listen=%s:8080" $host | toYaml }}
- {{ printf "--metrics-listen=%s:9464" $host | toYaml }}
{{ include "halos.store.args" . }}
- --checkpoint-file=/halos/checkpoints/published-checkpoints.json
{{- if $values.secrets.existingSecret }}
- --signing-key-file=/halos/secrets/signing-key.pem
{{- end }}
- --admin-token-file={{ include "halos.server.admin-tokens" . }}
{{- with $values.publicUrl }}
- {{ printf "--public-url=%s" . | toYaml }}
{{- end }}
{{- with $values.secrets.tokenKey }}
- {{ printf "--token-key-file=/halos/secrets/%s" . | toYaml }}
{{- end }}
{{- with $values.secrets.connectionKey }}
- {{ printf "--connection-key-file=/halos/secrets/%s" . | toYaml }}
{{- end }}
{{- if ($values.connectionFiles).existingSecret }}
- --connection-files-dir=/halos/connection-files
{{- end }}
{{- if ($values.workloadFiles).existingSecret }}
- --workload-files-dir=/halos/workload-files
{{- end }}
{{- with ($values.oidc).issuer }}
- {{ printf "--oidc-issuer=%s" . | toYaml }}
{{- end }}
{{- with ($values.oidc).clientId }}
- {{ printf "--oidc-client-id=%s" . | toYaml }}
{{- end }}
{{- with $values.secrets.oidcClientSecret }}
- {{ printf "--oidc-client-secret-file=/halos/secrets/%s" . | toYaml }}
{{- end }}
{{- with $values.secrets.auditSinks }}
- {{ printf "--audit-sinks-file=/halos/secrets/%s" . | toYaml }}
{{- end }}
{{- if $values.policy.existingConfigMap }}
- --policy-dir=/halos/policy
{{- else if $values.policy.directory }}
- {{ printf "--policy-dir=%s" $values.policy.directory | toYaml }}
{{- else if ($values.policy.gitSync).repository }}
- {{ printf "--policy-dir=/halos/policy/current/%s" (default "" $values.policy.gitSync.directory) | clean | toYaml }}
{{- end }}
{{- with ($values.auditRetention).archiveAfter }}
- {{ printf "--audit-archive-after=%s" . | toYaml }}
{{- end }}
{{- with ($values.auditRetention).deleteAfter }}
- {{ printf "--audit-delete-after=%s" . | toYaml }}
{{- end }}
{{- if ($values.auditRetention).existingClaim }}
- --audit-archive-dir=/halos/archive
{{- end }}
{{- if $values.trustedProxies }}
- {{ printf "--trusted-proxies=%s" (join "," $values.trustedProxies) | toYaml }}
{{- end }}
{{- with ($values.outbound).proxy }}
- {{ printf "--outbound-proxy=%s" . | toYaml }}
{{- end }}
{{- with ($values.outbound).noProxy }}
- {{ printf "--outbound-no-proxy=%s" (join "," .) | quote }}
{{- end }}
{{- if ($values.outbound).proxySecret }}
- --outbound-proxy-key-file=/halos/outbound-proxy/proxy-key
{{- end }}
{{- if ($values.outbound).caConfigMap }}
- --outbound-ca-file=/halos/outbound-ca/ca.crt
{{- end }}
- --front-threads={{ int $values.frontThreads }}
- --actor-threads={{ int $values.actorThreads }}
- --shutdown-grace={{ int $values.shutdownGraceSeconds }}s
- --log-level={{ $values.logLevel }}
{{- end -}}

{{- define "halos.server.admin-tokens" -}}
{{- if .values.secrets.existingSecret -}}
/halos/secrets/admin-tokens
{{- else -}}
/halos/data/store/admin-token
{{- end -}}
{{- end -}}

{{/* For `halo` in the container. */}}
{{- define "halos.server.env" -}}
- name: HALO_TOKEN_FILE
  value: {{ include "halos.server.admin-tokens" . }}
{{- end -}}

{{- define "halos.server.mounts" -}}
{{ include "halos.store.mounts" . }}
- name: checkpoints
  mountPath: /halos/checkpoints
{{- if (.values.auditRetention).existingClaim }}
- name: audit-archive
  mountPath: /halos/archive
{{- end }}
{{- if .values.secrets.existingSecret }}
- name: secrets
  mountPath: /halos/secrets
  readOnly: true
{{- end }}
{{- if (.values.connectionFiles).existingSecret }}
- name: connection-files
  mountPath: /halos/connection-files
  readOnly: true
{{- end }}
{{- if (.values.workloadFiles).existingSecret }}
- name: workload-files
  mountPath: /halos/workload-files
  readOnly: true
{{- end }}
{{- if (.values.outbound).proxySecret }}
- name: outbound-proxy
  mountPath: /halos/outbound-proxy
  readOnly: true
{{- end }}
{{- if (.values.outbound).caConfigMap }}
- name: outbound-ca
  mountPath: /halos/outbound-ca
  readOnly: true
{{- end }}
{{- if or .values.policy.existingConfigMap (.values.policy.gitSync).repository }}
- name: policy
  mountPath: /halos/policy
  readOnly: true
{{- end }}
{{- end -}}

{{- define "halos.server.volumes" -}}
{{ include "halos.store.volumes" . }}
{{- with (.values.auditRetention).existingClaim }}
- name: audit-archive
  persistentVolumeClaim:
    claimName: {{ quote . }}
{{- end }}
{{- with .values.secrets.existingSecret }}
- name: secrets
  secret:
    secretName: {{ toYaml . }}
    defaultMode: 288
{{- end }}
{{- with (.values.connectionFiles).existingSecret }}
- name: connection-files
  secret:
    secretName: {{ toYaml . }}
    defaultMode: 288
{{- end }}
{{- with (.values.workloadFiles).existingSecret }}
- name: workload-files
  secret:
    secretName: {{ toYaml . }}
    defaultMode: 288
{{- end }}
{{- with (.values.outbound).proxySecret }}
- name: outbound-proxy
  secret:
    secretName: {{ toYaml . }}
    defaultMode: 288
{{- end }}
{{- with (.values.outbound).caConfigMap }}
- name: outbound-ca
  configMap:
    name: {{ toYaml . }}
{{- end }}
{{- with .values.policy.existingConfigMap }}
- name: policy
  configMap:
    name: {{ toYaml . }}
{{- end }}
{{- if (.values.policy.gitSync).repository }}
- name: policy
  emptyDir: {}
- name: git-sync-tmp
  emptyDir: {}
{{- with .values.policy.gitSync.existingSecret }}
- name: git-sync-secret
  secret:
    secretName: {{ toYaml . }}
    defaultMode: 288
{{- end }}
{{- end }}
{{- end -}}

{{/* A native sidecar: its startup probe holds the server back until the first checkout exists. */}}
{{- define "halos.server.git-sync" -}}
{{- $sync := .values.policy.gitSync -}}
- name: policy-sync
  image: {{ toYaml $sync.image }}
  restartPolicy: Always
  securityContext:
    {{- toYaml .root.Values.securityContext | nindent 4 }}
  args:
    - {{ printf "--repo=%s" $sync.repository | toYaml }}
    - {{ printf "--ref=%s" $sync.ref | toYaml }}
    - --root=/halos/policy
    - --link=current
    - --period={{ int $sync.periodSeconds }}s
    {{- /* If the sidecar exited during a Git outage, every replica would become unready. */}}
    - --max-failures=-1
    - --http-bind=:9465
    {{- if $sync.existingSecret }}
    - --password-file=/halos/git/password
    {{- end }}
    {{- with $sync.extraArgs }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  {{- with $sync.existingSecret }}
  env:
    - name: GITSYNC_USERNAME
      valueFrom:
        secretKeyRef:
          name: {{ toYaml . }}
          key: username
  {{- end }}
  ports:
    - name: git-sync
      containerPort: 9465
  startupProbe:
    httpGet:
      path: /
      port: git-sync
    periodSeconds: 2
    failureThreshold: 150
  resources:
    {{- toYaml $sync.resources | nindent 4 }}
  volumeMounts:
    - name: policy
      mountPath: /halos/policy
    - name: git-sync-tmp
      mountPath: /tmp
    {{- if $sync.existingSecret }}
    - name: git-sync-secret
      mountPath: /halos/git
      readOnly: true
    {{- end }}
{{- end -}}
