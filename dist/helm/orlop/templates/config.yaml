{{- define "orlop.options" -}}
{{ merge (dict "cluster" .Values.config) .Values.options | toJson }}
{{- end -}}
{{- define "orlop.provision" -}}
{{- with .Values.provision }}{{ if or .buckets .roles .users }}{{ omit . "filesSecret" | toJson }}{{ end }}{{ end }}
{{- end -}}
{{- $name := include "orlop.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.labels" . | nindent 4 }}
data:
  options.json: {{ include "orlop.options" . | quote }}
  {{- with include "orlop.provision" . }}
  provision.json: {{ . | quote }}
  {{- end }}
  {{- if .Values.etl.pods }}
  etl.json: '{"pods": {}}'
  {{- end }}
{{- if not .Values.existingSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
---
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
data:
  {{- range $key, $length := dict "join" 48 "token-key" 48 "access-key" 20 "secret-key" 40 }}
  {{ $key }}: {{ index $old $key | default (randAlphaNum $length | b64enc) }}
  {{- end }}
{{- end }}
---
# Before a pod stops, its hook asks whether it is scaled away, and which pods of other zones are stopping.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.labels" . | nindent 4 }}
  {{- with (.Values.serviceAccount | default dict).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.labels" . | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets/scale]
    verbs: [get]
  {{- if .Values.zones }}
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  {{- end }}
  {{- if .Values.etl.pods }}
  - apiGroups: [""]
    resources: [pods]
    verbs: [create, get, delete]
  - apiGroups: [""]
    resources: [pods/log]
    verbs: [get]
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $name }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace }}}
