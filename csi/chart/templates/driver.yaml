{{- if not .Values.endpoint }}
{{- fail "endpoint is required: the URL of the Orlop cluster's native API, such as http://store-orlop.default.svc:8080" }}
{{- end }}
{{- if and .Values.caSecret (or (not (contains "https://" .Values.endpoint)) (regexMatch ".http://" .Values.endpoint)) }}
{{- fail "caSecret requires an https:// endpoint: with http://, the pods' tokens would be sent unencrypted. Only a gateway may precede it, as in http://GATEWAY:8080,https://NODES:8080" }}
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
{{- $name := print .Release.Name "-driver" }}
{{- $state := include "csi.state" . }}
{{- $kubelet := .Values.kubeletDir | clean }}
{{- $socket := printf "--socket=%s/plugins_registry/%s.sock" $kubelet .Values.driverName }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ $name }}
---
# The driver gives pods warnings about their volumes.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: orlop-csi.{{ .Values.driverName }}
rules:
  - {apiGroups: [""], resources: [events], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: orlop-csi.{{ .Values.driverName }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: orlop-csi.{{ .Values.driverName }}}
subjects:
  - {kind: ServiceAccount, name: {{ $name }}, namespace: {{ .Release.Namespace | quote }}}
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}
spec:
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 10%}}
  selector:
    matchLabels: {{ include "csi.labels" (list . "driver") }}
  template:
    metadata:
      labels: {{ include "csi.labels" (list . "driver") }}
    spec:
      {{- include "csi.pod" . | nindent 6 }}
      serviceAccountName: {{ $name }}
      containers:
        - name: driver
          image: {{ include "csi.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {privileged: true, runAsUser: 0}
          command: [/usr/bin/orlop-csi]
          args:
            - driver
            - --state={{ $state }}
            - --name={{ .Values.driverName }}
            - {{ $socket }}
            - --node=$(NODE)
            - --kubernetes-api=https://kubernetes.default.svc
            - {{ printf "--endpoint=%s" .Values.endpoint | quote }}
            {{- if .Values.caSecret }}
            - --ca-file=/ca/ca.crt
            {{- end }}
          env:
            - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
          resources: {{ .Values.driverResources | default (fromYaml "requests: {cpu: 10m, memory: 32Mi}") | toJson }}
          livenessProbe:
            exec: {command: [/usr/bin/orlop-csi, probe, {{ $socket }}, --alive]}
            periodSeconds: 30
            timeoutSeconds: 30
          readinessProbe:
            exec: {command: [/usr/bin/orlop-csi, probe, {{ $socket }}]}
            timeoutSeconds: 30
          volumeMounts:
            - {name: state, mountPath: {{ $state }}}
            - {name: pods, mountPath: {{ $kubelet }}/pods, mountPropagation: Bidirectional}
            - {name: registry, mountPath: {{ $kubelet }}/plugins_registry}
            {{- if .Values.caSecret }}
            - {name: ca, mountPath: /ca, readOnly: true}
            {{- end }}
      volumes:
        - {name: state, hostPath: {path: {{ $state }}, type: DirectoryOrCreate}}
        - {name: pods, hostPath: {path: {{ $kubelet }}/pods, type: Directory}}
        - {name: registry, hostPath: {path: {{ $kubelet }}/plugins_registry, type: Directory}}
        {{- if .Values.caSecret }}
        - {name: ca, secret: {secretName: {{ .Values.caSecret | quote }}, items: [{key: ca.crt, path: ca.crt}]}}
        {{- end }}
