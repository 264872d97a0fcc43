{{- /* Takes the root and the image. */}}
{{- define "csi.mounter.pod" -}}
{{- $image := last . }}
{{- with first . }}
{{- $state := include "csi.state" . }}
{{- $kubelet := .Values.kubeletDir | clean }}
{{- include "csi.pod" . }}
automountServiceAccountToken: false
containers:
  - name: mounter
    image: {{ $image | quote }}
    imagePullPolicy: {{ .Values.image.pullPolicy }}
    securityContext: {privileged: true, runAsUser: 0}
    command: [/usr/bin/orlop-csi]
    args:
      - mounter
      - --state={{ $state }}
      - --scratch=/scratch
      {{- with .Values.scratchLimit }}
      - --scratch-limit={{ . }}
      {{- end }}
      {{- with .Values.scratchReserve }}
      - --scratch-reserve={{ . }}
      {{- end }}
    resources: {{ .Values.mounterResources | default (fromYaml "requests: {cpu: 100m, memory: 512Mi}") | toJson }}
    {{- /* There is no liveness probe, because a restart would end all mounts. */}}
    readinessProbe:
      exec: {command: [/usr/bin/orlop-csi, probe, --mounter={{ $state }}]}
      timeoutSeconds: 30
    volumeMounts:
      - {name: state, mountPath: {{ $state }}}
      - {name: pods, mountPath: {{ $kubelet }}/pods, mountPropagation: Bidirectional}
      - {name: scratch, mountPath: /scratch}
volumes:
  - {name: state, hostPath: {path: {{ $state }}, type: DirectoryOrCreate}}
  - {name: pods, hostPath: {path: {{ $kubelet }}/pods, type: Directory}}
  - {{ merge (dict "name" "scratch") (.Values.scratch | default (dict "emptyDir" dict)) | toJson }}
{{- end }}
{{- end }}

{{- /* A hash of the whole pod except for the image's version. */}}
{{- define "csi.mounter.settings" -}}
{{ include "csi.mounter.pod" (list . .Values.image.repository) | sha256sum }}
{{- end }}

{{- /* Helm 4 waits until every pod of a DaemonSet is up to date, and only a drain can replace a mounter safely.
       So working mounters keep their image, unless their pods change anyway. */}}
{{- define "csi.mounter.image" -}}
{{- $installed := lookup "apps/v1" "DaemonSet" .Release.Namespace (print .Release.Name "-mounter") }}
{{- $same := eq (dig "metadata" "annotations" "orlop/settings" "" $installed) (include "csi.mounter.settings" .) }}
{{- if .Values.mounterImage }}{{ .Values.mounterImage }}
{{- else if and $same (dig "status" "numberReady" 0 $installed) }}{{ (first $installed.spec.template.spec.containers).image }}
{{- else }}{{ include "csi.image" . }}
{{- end }}
{{- end -}}

apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-mounter
  annotations: {orlop/settings: {{ include "csi.mounter.settings" . | quote }}}
spec:
  # Replacing a mounter ends the mounts of its node.
  updateStrategy: {type: OnDelete}
  selector:
    matchLabels: {{ include "csi.labels" (list . "mounter") }}
  template:
    metadata:
      labels: {{ include "csi.labels" (list . "mounter") }}
    spec: {{- include "csi.mounter.pod" (list . (include "csi.mounter.image" .)) | nindent 6 }}
