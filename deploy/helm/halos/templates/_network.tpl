{{/* Egress that every component needs: DNS and its database. */}}
{{- define "halos.necessary-egress" -}}
- ports:
    - port: 53
      protocol: UDP
    - port: 53
      protocol: TCP
{{- if (.values.database).existingSecret }}
{{- with .root.Values.networkPolicy.databaseEgress }}
- to:
    {{- toYaml .to | nindent 4 }}
  ports:
    - port: {{ int .port }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "halos.service-spec" -}}
type: {{ .values.service.type }}
{{- if and (eq .component "server") (not .values.database.existingSecret) }}
{{- /* The only replica is not ready on a full disk, but must still be reachable for kills. */}}
publishNotReadyAddresses: true
{{- end }}
selector:
  {{- include "halos.selector-labels" . | nindent 2 }}
ports:
  - name: http
    port: {{ int .values.service.port }}
    targetPort: http
{{- with .values.service.extraSpec }}
{{ toYaml . }}
{{- end }}
{{- end -}}
