{{- $name := include "orlop.name" . }}
{{- $operator := .Capabilities.APIVersions.Has "monitoring.coreos.com/v1" }}
{{- if and $operator .Values.monitoring.serviceMonitor }}
{{- /* The rules select the job orlop. Gateways are another job, because their hosts may come and go. */}}
{{- $jobs := list (dict "job" "orlop" "name" $name "helpers" "orlop" "port" "nodes-api") }}
{{- if (.Values.gateway | default dict).enabled }}
{{- $jobs = append $jobs (dict "job" "orlop-gateway" "name" (print $name "-gateway") "helpers" "orlop.gateway" "port" "api") }}
{{- end }}
{{- range $jobs }}
---
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ .name }}
  labels: {{- merge (include (print .helpers ".labels") $ | fromYaml) $.Values.monitoring.labels | toYaml | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include (print .helpers ".selector") $ | nindent 6 }}
  endpoints:
    - port: {{ .port }}
      path: /metrics
      {{- $scheme := include (print .helpers ".scheme") $ }}
      scheme: {{ $scheme }}
      {{- if eq $scheme "https" }}
      tlsConfig: {insecureSkipVerify: true}
      {{- end }}
      {{- /* A gateway without secrets needs no token, and its host must not get one. */}}
      {{- with and (or (eq .job "orlop") (include "orlop.gateway.trusted" $)) $.Values.monitoring.tokenSecret }}
      authorization: {type: Bearer, credentials: {name: {{ . | quote }}, key: token}}
      {{- end }}
      relabelings: [{targetLabel: job, replacement: {{ .job }}}]
      {{- if eq .job "orlop-gateway" }}
      # The dashboard would count whatever has these metrics as a node.
      metricRelabelings: [{action: drop, sourceLabels: [__name__], regex: orlop_cluster_.*}]
      {{- end }}
{{- end }}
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
