{{- range $component, $values := dict "server" .Values.server "shadow" .Values.shadow "gateway" (default dict .Values.gateway) -}}
{{- if and $values.enabled $values.ingress.enabled -}}
{{- $program := dict "root" $ "component" $component "values" $values }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ include "halos.component-name" $program | quote }}
  namespace: {{ quote $.Release.Namespace }}
  labels:
    {{- include "halos.labels" $program | nindent 4 }}
  {{- with $values.ingress.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $values.ingress.className }}
  ingressClassName: {{ toYaml . }}
  {{- end }}
  {{- with $values.ingress.tls }}
  tls:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  rules:
    {{- range $values.ingress.hosts }}
    - host: {{ toYaml .host }}
      http:
        paths:
          {{- range default (dict "path" "/" | list) .paths }}
          {{- /* ingress-nginx 1.12 rejects a Prefix with a dot. Its own type is a prefix too. */}}
          {{- $isNginx := contains "nginx" (toString $values.ingress.className) }}
          {{- $isRejected := and $isNginx (hasPrefix "/.well-known/" .path) }}
          {{- $type := ternary "ImplementationSpecific" "Prefix" $isRejected }}
          - path: {{ toYaml .path }}
            pathType: {{ default $type .pathType }}
            backend:
              service:
                name: {{ include "halos.component-name" $program | quote }}
                port:
                  name: http
          {{- end }}
    {{- end }}
{{- end -}}
{{- end }}
