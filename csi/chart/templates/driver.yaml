{{- if not .Values.endpoint }}
{{- fail "endpoint is required: the URL of the Orlop cluster's native API, such as http://store-orlop.default.svc:8080" }}
{{- end }}
{{- if and .Values.caSecret (contains "http://" .Values.endpoint) }}
{{- fail "caSecret requires an https:// endpoint: with http://, the pods' tokens would be sent unencrypted" }}
{{- end }}
apiVersion: storage.k8s.io/v1
kind: CSIDriver
metadata:
  name: {{ .Values.driverName }}
spec:
  attachRequired: false
  podInfoOnMount: true
  fsGroupPolicy: None # otherwise the kubelet would walk the whole bucket
  volumeLifecycleModes: [Persistent, Ephemeral]
  requiresRepublish: true
  tokenRequests:
    - audience: {{ .Values.audience | quote }}
{{- $state := printf "/run/orlop-csi/%s" .Values.driverName }}
{{- $kubelet := .Values.kubeletDir | clean }}
{{- range $role := list "driver" "mounter" }}
{{- with $ }}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ .Release.Name }}-{{ $role }}
spec:
  # Replacing a mounter ends the mounts of its node.
  updateStrategy:
    type: {{ eq $role "mounter" | ternary "OnDelete" "RollingUpdate" }}
  selector:
    matchLabels: &labels
      app.kubernetes.io/name: orlop-csi
      app.kubernetes.io/instance: {{ .Release.Name | quote }}
      app.kubernetes.io/component: {{ $role }}
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      priorityClassName: system-node-critical
      terminationGracePeriodSeconds: 150
      imagePullSecrets: {{ toJson .Values.image.pullSecrets }}
      nodeSelector: {{ toJson .Values.nodeSelector }}
      tolerations: {{ toJson .Values.tolerations }}
      containers:
        - name: {{ $role }}
          image: "{{ .Values.image.repository }}:{{ .Values.image.tag }}"
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {privileged: true, runAsUser: 0}
          command: [/usr/bin/orlop-csi]
          args:
            - {{ $role }}
            - --state={{ $state }}
            {{- if eq $role "mounter" }}
            - --scratch=/scratch
          resources: {{ toJson .Values.mounterResources }}
            {{- else }}
            - --name={{ .Values.driverName }}
            - --socket={{ $kubelet }}/plugins_registry/{{ .Values.driverName }}.sock
            - --node=$(NODE)
            - {{ printf "--endpoint=%s" .Values.endpoint | quote }}
            {{- if .Values.caSecret }}
            - --ca-file=/ca/ca.crt
            {{- end }}
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- end }}
          volumeMounts:
            - {name: state, mountPath: {{ $state }}}
            - {name: pods, mountPath: {{ $kubelet }}/pods, mountPropagation: Bidirectional}
            {{- if eq $role "mounter" }}
            - {name: scratch, mountPath: /scratch}
            {{- else }}
            - {name: registry, mountPath: {{ $kubelet }}/plugins_registry}
            {{- if .Values.caSecret }}
            - {name: ca, mountPath: /ca, readOnly: true}
            {{- end }}
            {{- end }}
      volumes:
        - {name: state, hostPath: {path: {{ $state }}, type: DirectoryOrCreate}}
        - {name: pods, hostPath: {path: {{ $kubelet }}/pods, type: Directory}}
        {{- if eq $role "mounter" }}
        - {{ merge (dict "name" "scratch") (.Values.scratch | default (dict "emptyDir" dict)) | toJson }}
        {{- else }}
        - {name: registry, hostPath: {path: {{ $kubelet }}/plugins_registry, type: Directory}}
        {{- if .Values.caSecret }}
        - {name: ca, secret: {secretName: {{ .Values.caSecret | quote }}, items: [{key: ca.crt, path: ca.crt}]}}
        {{- end }}
        {{- end }}
{{- end }}
{{- end }}
