{{- /* A gateway on each selected host. Its pods have another name label than the nodes, so the nodes' Services, disruption
       budget and alerts do not select them. */}}
{{- define "orlop.gateway.selector" -}}
app.kubernetes.io/name: orlop-gateway
app.kubernetes.io/instance: {{ .Release.Name }}
{{- end }}

{{- define "orlop.gateway.labels" -}}
{{ merge (include "orlop.gateway.selector" . | fromYaml) (include "orlop.labels" . | fromYaml) | toYaml }}
{{- end }}

{{- /* Empty for gateways without secrets. `helm upgrade --reuse-values` may lack the value. */}}
{{- define "orlop.gateway.trusted" -}}
{{ if eq (toString (.Values.gateway | default dict).trusted) "true" }}true{{ end }}
{{- end }}

{{- define "orlop.gateway.scheme" -}}
{{ if include "orlop.gateway.trusted" . }}{{ include "orlop.scheme" . }}{{ else }}http{{ end }}
{{- end }}

{{- /* For trusted gateways, the nodes' options, except those that a gateway refuses and those that depend on the machine, and then gateway.options. */}}
{{- define "orlop.gateway.files" -}}
{{- $refused := list "attach_empty_disks" "weight" "non_electable" "peers" "feature_level" "authn_listen" "provision" "s3_webhook" "s3_webhook_token_file" "s3_redirect" "s3_day" "ui_client" "cloud_identity" "cluster_tokens" "download_from" "etl" "local_config" "daemon_id" }}
{{- $options := dict }}
{{- range $key, $value := .Values.options }}
{{- $key = replace "-" "_" $key }}
{{- if not (has $key (concat $refused (list "loops" "memory" "cache_size" "log_dir" "cloud_ca"))) }}{{ $_ := set $options $key $value }}{{ end }}
{{- end }}
{{- if not (include "orlop.gateway.trusted" .) }}{{ $options = pick $options "log_level" "log_format" }}{{ end }}
{{- range $key, $value := .Values.gateway.options }}{{ $_ := set $options (replace "-" "_" $key) $value }}{{ end }}
{{- $all := include "orlop.options" (dict "Values" (dict "options" $options)) | fromJson }}
options.json: {{ omit $all "cluster" | toJson | quote }}
{{- end }}

{{- /* check.yaml derives a pod from this DaemonSet. */}}
{{- define "orlop.gateways" }}
{{- $name := include "orlop.name" . }}
{{- $gateway := .Values.gateway }}
{{- $cache := $gateway.cache | default dict }}
{{- $nodes := (include "orlop.nodes" (dict "Values" .Values "Release" .Release "Chart" .Chart "zone" "") | fromYaml).spec.template.spec }}
{{- $node := first $nodes.containers }}
{{- $user := $nodes.securityContext.runAsUser }}
{{- if and $cache.hostPath (not $user) }}
{{- fail "gateway.cache.hostPath requires a number as runAsUser, because that user must own the directory" }}
{{- end }}
{{- if and $cache.size (not $cache.hostPath) }}
{{- fail "gateway.cache.size requires gateway.cache.hostPath" }}
{{- end }}
{{- $trusted := include "orlop.gateway.trusted" . }}
{{- if and .Values.tls.secretName (not (kindIs "bool" $gateway.trusted)) }}
{{- fail "with TLS, set gateway.trusted, because it decides the gateways' address: false (recommended) serves http:// and gives them no keys; true serves https://, and root on their hosts can read the cluster's keys" }}
{{- end }}
{{- if and $gateway.caConfigMap (or $trusted (not .Values.tls.secretName)) }}
{{- fail "gateway.caConfigMap requires tls.secretName and gateway.trusted=false" }}
{{- end }}
{{- $secrets := list }}
{{- $variables := "CONFIG|LISTEN|S3_LISTEN" }}
{{- if $trusted }}
{{- $secrets = list "secret" "tls" "master-keys" }}
{{- $variables = print $variables "|JOIN_SECRET|TOKEN_KEY|ACCESS_KEY|SECRET_KEY|TLS_CERT|TLS_KEY|S3_SEAL_KEYS" }}
{{- end }}
{{- range list $node.startupProbe $node.livenessProbe $node.readinessProbe }}
{{- $_ := set .httpGet "scheme" (include "orlop.gateway.scheme" $ | upper) }}
{{- end }}
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ $name }}-gateway
  labels: {{- include "orlop.gateway.labels" . | nindent 4 }}
spec:
  # No surge: only one gateway at a time can use a host's cache.
  updateStrategy: {type: RollingUpdate, rollingUpdate: {maxUnavailable: 10%}}
  selector:
    matchLabels: {{- include "orlop.gateway.selector" . | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (include "orlop.gateway.selector" . | fromYaml) ($gateway.podLabels | default dict) | toYaml | nindent 8 }}
      annotations:
        orlop/options: {{ include "orlop.gateway.files" . | sha256sum | quote }}
        {{- with $gateway.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 45
      {{- pick $nodes "securityContext" "imagePullSecrets" | toYaml | nindent 6 }}
      {{- with $gateway.priorityClassName | default (include "orlop.priorityClass" .) }}
      priorityClassName: {{ . | quote }}
      {{- end }}
      {{- range $key := list "nodeSelector" "tolerations" "affinity" }}
      {{- with get $gateway $key }}
      {{ $key }}: {{ toJson . }}
      {{- end }}
      {{- end }}
      {{- if $cache.hostPath }}
      # The kubelet creates a host path for root, and does not apply fsGroup to it.
      initContainers:
        - name: own-cache
          {{- pick $node "image" "imagePullPolicy" | toYaml | nindent 10 }}
          command: [find, /var/cache/orlop, -maxdepth, "0", "!", -uid, "{{ int64 $user }}", -exec, chown, -R, "{{ int64 $user }}:{{ int64 $user }}", "{}", +]
          securityContext:
            runAsNonRoot: false
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL], add: [CHOWN, DAC_OVERRIDE]}
          resources: {{ $gateway.resources | default dict | toJson }}
          volumeMounts: [{name: cache, mountPath: /var/cache/orlop}]
      {{- end }}
      containers:
        - name: orlopd
          {{- pick $node "image" "imagePullPolicy" "securityContext" "startupProbe" "livenessProbe" "readinessProbe" | toYaml | nindent 10 }}
          args:
            - --role=gateway
            {{- if $cache.hostPath }}
            - --cache=/var/cache/orlop
            {{- end }}
            {{- with $cache.size }}
            - --cache-size={{ . }}
            {{- end }}
          env:
            - {name: ORLOP_PUBLIC_URL, value: "{{ include "orlop.gateway.scheme" . }}://{{ $name }}-gateway.{{ .Release.Namespace }}.svc:8080"}
            - {name: ORLOP_GATEWAY_HOST, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            {{- if $trusted }}
            - {name: ORLOP_DISCOVER, value: "{{ $name }}-nodes.{{ .Release.Namespace }}.svc:9080"}
            {{- else }}
            - {name: ORLOP_GATEWAY_ENDPOINT, value: "{{ include "orlop.scheme" . }}://{{ $name }}.{{ .Release.Namespace }}.svc:8080"}
            {{- end }}
            {{- if $gateway.caConfigMap }}
            - {name: ORLOP_GATEWAY_CA_FILE, value: /etc/orlop/ca/ca.crt}
            {{- end }}
            {{- range $node.env }}
            {{- if regexMatch (printf "^ORLOP_(%s)$" $variables) .name }}
            - {{ toJson . }}
            {{- end }}
            {{- end }}
            {{- with $gateway.env }}{{ toYaml . | nindent 12 }}{{ end }}
          ports:
            - {name: api, containerPort: 8080}
            - {name: s3, containerPort: 9000}
          resources: {{ $gateway.resources | default dict | toJson }}
          volumeMounts:
            - {name: options, mountPath: /etc/orlop/options}
            - {name: tmp, mountPath: /tmp}
            {{- if $gateway.caConfigMap }}
            - {name: ca, mountPath: /etc/orlop/ca}
            {{- end }}
            {{- if $cache.hostPath }}
            - {name: cache, mountPath: /var/cache/orlop}
            {{- end }}
            {{- range $node.volumeMounts }}{{ if has .name $secrets }}
            - {{ toJson . }}
            {{- end }}{{ end }}
            {{- with $gateway.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- with $gateway.sidecars }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        - {name: options, configMap: {name: {{ $name }}-gateway}}
        - {name: tmp, emptyDir: {}}
        {{- with $gateway.caConfigMap }}
        - {name: ca, configMap: {name: {{ . | quote }}}}
        {{- end }}
        {{- with $cache.hostPath }}
        - name: cache
          hostPath: {path: {{ printf "%s/%s.%s" . $name $.Release.Namespace | clean | quote }}, type: DirectoryOrCreate}
        {{- end }}
        {{- range $nodes.volumes }}{{ if has .name $secrets }}
        - {{ toJson . }}
        {{- end }}{{ end }}
        {{- with $gateway.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}

{{- if (.Values.gateway | default dict).enabled }}
{{- $name := printf "%s-gateway" (include "orlop.name" .) }}
{{- include "orlop.gateways" . }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.gateway.labels" . | nindent 4 }}
data: {{- include "orlop.gateway.files" . | trim | nindent 2 }}
---
# For clients: the gateway on their own host.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.gateway.labels" . | nindent 4 }}
spec:
  internalTrafficPolicy: Local
  selector: {{- include "orlop.gateway.selector" . | nindent 4 }}
  ports:
    - {name: api, port: 8080, targetPort: api}
    - {name: s3, port: 9000, targetPort: s3}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ $name }}
  labels: {{- include "orlop.gateway.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels: {{- include "orlop.gateway.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: api}, {port: s3}]
      {{- with .Values.networkPolicy.clients }}
      from: {{- toYaml . | nindent 8 }}
      {{- end }}
    {{- with .Values.networkPolicy.monitoring }}
    - ports: [{port: api}]
      from: {{- toYaml . | nindent 8 }}
    {{- end }}
{{- end }}
{{- end }}
