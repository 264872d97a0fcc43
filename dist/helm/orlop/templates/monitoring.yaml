{{- $name := include "orlop.name" . }}
{{- $operator := .Capabilities.APIVersions.Has "monitoring.coreos.com/v1" }}
{{- if and $operator .Values.monitoring.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  labels: {{- merge (include "orlop.labels" . | fromYaml) .Values.monitoring.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "orlop.selector" . | nindent 6 }}
  endpoints:
    - port: nodes-api
      path: /metrics
      scheme: {{ include "orlop.scheme" . }}
      {{- if .Values.tls.secretName }}
      tlsConfig: {insecureSkipVerify: true}
      {{- end }}
      {{- with .Values.monitoring.tokenSecret }}
      authorization: {type: Bearer, credentials: {name: {{ . | quote }}, key: token}}
      {{- end }}
      relabelings: [{targetLabel: job, replacement: orlop}] # as the rules have it
{{- end }}
{{- if and $operator .Values.monitoring.rules }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{- merge (include "orlop.labels" . | fromYaml) .Values.monitoring.labels | toYaml | nindent 4 }}
{{- $rules := .Files.Get "files/prometheus-rules.yml" | fromYaml }}
{{- if .Values.monitoring.serviceMonitor }}
{{- /* Each release watches its own nodes. The Prometheus operator sets these two labels. */}}
{{- $own := printf "${1}{namespace=%q,service=\"%s-nodes\",${3}}" .Release.Namespace $name }}
{{- range $rules.groups }}{{ range .rules }}
{{- $_ := set . "expr" (regexReplaceAll `\b(up|orlop_\w+)\b(\{([^}]*)\})?` .expr $own) }}
{{- end }}{{ end }}
{{- end }}
spec: {{- toYaml $rules | nindent 2 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels:
    grafana_dashboard: "1"
    {{- include "orlop.labels" . | nindent 4 }}
data:
  orlop.json: {{ .Files.Get "files/grafana-dashboard.json" | quote }}
{{- end }}
