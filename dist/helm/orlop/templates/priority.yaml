{{- /* The name of the release's own PriorityClass, or nothing. */}}
{{- define "orlop.priorityClass" -}}
{{- $gateway := .Values.gateway | default dict }}
{{- $used := or (not .Values.priorityClassName) (and $gateway.enabled (not $gateway.priorityClassName)) }}
{{- if and $used .Values.createPriorityClass }}orlop.{{ .Release.Namespace }}.{{ include "orlop.name" . }}{{ end }}
{{- end }}

{{- with include "orlop.priorityClass" . }}
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: {{ . }}
  labels: {{- include "orlop.labels" $ | nindent 4 }}
value: 1000000000 # the highest below the classes of Kubernetes itself
description: Orlop's pods outrank the pods that depend on them.
{{- end }}
