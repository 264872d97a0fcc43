{{- $name := include "orlop.name" . }}
# For clients: any node that is ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.labels" . | nindent 4 }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type }}
  selector: {{- include "orlop.selector" . | nindent 4 }}
  ports:
    - {name: api, port: 8080, targetPort: api}
    - {name: s3, port: 9000, targetPort: s3}
---
# A name for each node, also before it is ready: so they find each other.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-nodes
  labels: {{- include "orlop.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "orlop.selector" . | nindent 4 }}
  ports:
    - {name: nodes-api, port: 8080, targetPort: api}
    - {name: nodes, port: 9080, targetPort: nodes}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.labels" . | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{- include "orlop.selector" . | nindent 6 }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "orlop.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: api}, {port: s3}]
      {{- with .Values.networkPolicy.clients }}
      from:
        - podSelector:
            matchLabels: {{- include "orlop.selector" $ | nindent 14 }}
        {{- if and ($.Values.gateway | default dict).enabled (not (include "orlop.gateway.trusted" $)) }}
        - podSelector:
            matchLabels: {{- include "orlop.gateway.selector" $ | nindent 14 }}
        {{- end }}
        {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- if .Values.networkPolicy.clients }}
    - ports: [{port: api}] # for the hook of the next upgrade
      from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: orlop-check, app.kubernetes.io/instance: {{ .Release.Name | quote }}}
    {{- end }}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: api}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
    - ports: [{port: nodes}]
      from:
        - podSelector:
            matchLabels: {{- include "orlop.selector" . | nindent 14 }}
        {{- if and (.Values.gateway | default dict).enabled (include "orlop.gateway.trusted" .) }}
        - podSelector:
            matchLabels: {{- include "orlop.gateway.selector" . | nindent 14 }}
        {{- end }}
{{- end }}
{{- range $what, $port := dict "s3" "s3" "api" "api" }}
{{- $host := index $.Values.ingress (printf "%sHost" $what) }}
{{- if $host }}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  name: {{ $name }}-{{ $what }}
  labels: {{- include "orlop.labels" $ | nindent 4 }}
  {{- with $.Values.ingress.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with $.Values.ingress.className }}
  ingressClassName: {{ . }}
  {{- end }}
  {{- with $.Values.ingress.tlsSecretName }}
  tls: [{hosts: [{{ $host }}], secretName: {{ . }}}]
  {{- end }}
  rules:
    - host: {{ $host }}
      http:
        paths:
          - path: /
            pathType: Prefix
            backend: {service: {name: {{ $name }}, port: {name: {{ $port }}}}}
{{- end }}
{{- end }}
