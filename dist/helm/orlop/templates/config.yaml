{{- define "orlop.options" -}}
{{- $options := dict }}
{{- range $key, $value := .Values.options }}
{{- $isNumber := or (kindIs "float64" $value) (kindIs "int64" $value) }}
{{- if not (has (toJson $value) (list "null" "\"\"")) }}
{{- $_ := set $options $key ($isNumber | ternary (toJson $value) $value) }}
{{- end }}
{{- end }}
{{- merge (dict "cluster" .Values.config) $options | toJson }}
{{- end -}}
{{- define "orlop.provision" -}}
{{- with .Values.provision }}{{ if or .buckets .roles .users }}{{ omit . "filesSecret" | toJson }}{{ end }}{{ end }}
{{- end -}}
{{- /* The files in /etc/orlop/options. */}}
{{- define "orlop.files" -}}
options.json: {{ include "orlop.options" . | quote }}
{{- with include "orlop.provision" . }}
provision.json: {{ . | quote }}
{{- end }}
{{- if .Values.etl.pods }}
etl.json: '{"pods": {}}'
{{- end }}
{{- end -}}
{{- $name := include "orlop.name" . }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.labels" . | nindent 4 }}
data: {{- include "orlop.files" . | nindent 2 }}
{{- if not .Values.existingSecret }}
{{- $old := (lookup "v1" "Secret" .Release.Namespace $name).data | default dict }}
{{- /* Without a cluster every lookup is empty. With one, even an empty list has members. */}}
{{- if not (or $old (lookup "v1" "Secret" .Release.Namespace "")) }}
{{- fail (printf "existingSecret is required when the chart is rendered without a cluster, as by Argo CD or helm template, because each rendering would generate other keys. Create a Secret with the keys join, token-key, access-key and secret-key. If this release runs already, copy them from the Secret %s to a Secret of another name. See docs/deploy/kubernetes.md" $name) }}
{{- end }}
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
