{{- define "csi.image" -}}
{{ .Values.image.repository }}:{{ .Values.image.tag }}{{ with .Values.image.digest }}@{{ . }}{{ end }}
{{- end }}

{{- define "csi.state" -}}
/run/orlop-csi/{{ .Values.driverName }}
{{- end }}

{{- /* Takes the root and the component. */}}
{{- define "csi.labels" -}}
{{ dict "app.kubernetes.io/name" "orlop-csi" "app.kubernetes.io/instance" (first .).Release.Name "app.kubernetes.io/component" (last .) | toJson }}
{{- end }}

{{- /* What the pods of the driver and the mounter have in common. */}}
{{- define "csi.pod" -}}
priorityClassName: system-node-critical
terminationGracePeriodSeconds: 150
imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
{{- end }}
