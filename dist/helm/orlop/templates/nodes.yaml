{{/* The StatefulSet of one zone. Takes the root's Values, Release and Chart, and `zone`. check.yaml derives its pod from it. */}}
{{- define "orlop.nodes" }}
{{- $zone := .zone }}
{{- $name := include "orlop.name" . }}
{{- $first := include "orlop.first" . }}
{{- $scheme := include "orlop.scheme" . }}
{{- $any := .Values.ipv6 | default false | ternary "[::]" "0.0.0.0" }}
{{- $user := .Values.runAsUser | default 10001 }}
{{- $cloud := .Values.cloud | default dict }}
{{- $provision := include "orlop.provision" . }}
{{- $provisionSecret := (.Values.provision | default dict).filesSecret }}
{{- $masterKeys := (.Values.masterKeys | default dict).secretName }}
{{- if and $masterKeys (or .Values.options.s3_seal_keys (get .Values.options "s3-seal-keys")) }}
{{- fail "masterKeys.secretName and options.s3_seal_keys cannot be combined" }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ include "orlop.set" (list $ $zone) }}
  labels: {{- include "orlop.labels" $ | nindent 4 }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ $.Values.replicas }}
  podManagementPolicy: Parallel # the first nodes wait for each other
  persistentVolumeClaimRetentionPolicy: {whenDeleted: Retain, whenScaled: Retain}
  selector:
    matchLabels:
      {{- include "orlop.selector" $ | nindent 6 }}
      {{- if $zone }}
      orlop/zone: {{ $zone | quote }}
      {{- end }}
  template:
    metadata:
      labels:
        {{- include "orlop.selector" $ | nindent 8 }}
        {{- if $zone }}
        orlop/zone: {{ $zone | quote }}
        {{- end }}
        {{- with $.Values.podLabels }}{{ toYaml . | nindent 8 }}{{ end }}
      annotations:
        orlop/options: {{ include "orlop.options" $ | sha256sum }}
        {{- with $provision }}
        orlop/provision: {{ sha256sum . }}
        {{- end }}
        {{- with $.Values.podAnnotations }}{{ toYaml . | nindent 8 }}{{ end }}
    spec:
      serviceAccountName: {{ $name }}
      {{- if $.Values.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      # The hook below may take long; orlopd itself ends within 30 s.
      terminationGracePeriodSeconds: {{ add $.Values.scaleDown.waitSeconds 45 }}
      securityContext:
        runAsNonRoot: true
        {{- if ne (toString $user) "auto" }}
        runAsUser: {{ int64 $user }}
        runAsGroup: {{ int64 $user }}
        fsGroup: {{ int64 $user }}
        {{- end }}
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      {{- with $.Values.image.pullSecrets }}
      imagePullSecrets: {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      {{- with $.Values.priorityClassName | default (include "orlop.priorityClass" $) }}
      priorityClassName: {{ . }}
      {{- end }}
      {{- with $.Values.tolerations }}
      tolerations: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with $.Values.affinity }}
      affinity: {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- if or $zone $.Values.nodeSelector }}
      nodeSelector:
        {{- if $zone }}
        topology.kubernetes.io/zone: {{ $zone | quote }}
        {{- end }}
        {{- with $.Values.nodeSelector }}{{ toYaml . | nindent 8 }}{{ end }}
      {{- end }}
      topologySpreadConstraints:
        {{- range list "kubernetes.io/hostname" "topology.kubernetes.io/zone" }}
        - topologyKey: {{ . }}
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {{- include "orlop.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: orlopd
          image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag }}{{ with $.Values.image.digest }}@{{ . }}{{ end }}"
          imagePullPolicy: {{ $.Values.image.pullPolicy }}
          args: {{- range $i := until ($.Values.disks.count | int) }}
            - /var/lib/orlop/disk-{{ $i }}
            {{- end }}
          env:
            - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: POD_NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: ORLOP_CONFIG, value: /etc/orlop/options/options.json}
            - {name: ORLOP_LISTEN, value: "{{ $any }}:8080"}
            - {name: ORLOP_S3_LISTEN, value: "{{ $any }}:9000"}
            - {name: ORLOP_CLUSTER_LISTEN, value: "{{ $any }}:9080"}
            - {name: ORLOP_PUBLIC_URL, value: "{{ $scheme }}://$(POD_NAME).{{ $name }}-nodes.{{ $.Release.Namespace }}.svc:8080"}
            - {name: ORLOP_CLUSTER_URL, value: "$(POD_NAME).{{ $name }}-nodes.{{ $.Release.Namespace }}.svc:9080"}
            - {name: ORLOP_DISCOVER, value: {{ $first | quote }}}
            - {name: ORLOP_EXPECT, value: {{ splitList "," $first | len | quote }}}
            - {name: ORLOP_JOIN_SECRET, value: /etc/orlop/secret/join}
            - {name: ORLOP_TOKEN_KEY, value: /etc/orlop/secret/token-key}
            {{- range $env, $key := dict "ORLOP_ACCESS_KEY" "access-key" "ORLOP_SECRET_KEY" "secret-key" }}
            - {name: {{ $env }}, valueFrom: {secretKeyRef: {name: {{ include "orlop.secret" $ }}, key: {{ $key }}}}}
            {{- end }}
            {{- if $.Values.tls.secretName }}
            - {name: ORLOP_TLS_CERT, value: /etc/orlop/tls/tls.crt}
            - {name: ORLOP_TLS_KEY, value: /etc/orlop/tls/tls.key}
            {{- end }}
            {{- if $masterKeys }}
            - {name: ORLOP_S3_SEAL_KEYS, value: /etc/orlop/master-keys/keys}
            {{- end }}
            {{- if gt (int $.Values.disks.count) 1 }}
            - {name: ORLOP_ATTACH_EMPTY_DISKS, value: "true"}
            {{- end }}
            {{- if $provision }}
            - {name: ORLOP_PROVISION, value: /etc/orlop/options/provision.json}
            {{- end }}
            {{- if $.Values.etl.pods }}
            - {name: ORLOP_ETL, value: /etc/orlop/options/etl.json}
            {{- end }}
            {{- if $zone }}
            - {name: ORLOP_LABEL, value: "zone={{ $zone }}"}
            - {name: POD_SELECTOR, value: "app.kubernetes.io/name=orlop,app.kubernetes.io/instance={{ $.Release.Name }}"}
            {{- end }}
            {{- with $.Values.env }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with $cloud.envSecret }}
          envFrom: [{secretRef: {name: {{ . | quote }}}}]
          {{- end }}
          ports:
            - {name: api, containerPort: 8080}
            - {name: s3, containerPort: 9000}
            - {name: nodes, containerPort: 9080}
          # A first start waits for other nodes, a later one for the disks: an hour.
          startupProbe:
            httpGet: {path: /v1/health, port: api, scheme: {{ upper $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
            failureThreshold: 720
          livenessProbe:
            httpGet: {path: /v1/health, port: api, scheme: {{ upper $scheme }}}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: "/v1/health?readiness=true", port: api, scheme: {{ upper $scheme }}}
            periodSeconds: 5
            timeoutSeconds: 5
          lifecycle:
            preStop: {exec: {command: [/usr/bin/orlop-leaves]}}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: {{- toYaml $.Values.resources | nindent 12 }}
          volumeMounts:
            {{- range $i := until ($.Values.disks.count | int) }}
            - {name: disk-{{ $i }}, mountPath: /var/lib/orlop/disk-{{ $i }}}
            {{- end }}
            - {name: options, mountPath: /etc/orlop/options}
            - {name: secret, mountPath: /etc/orlop/secret}
            {{- if $.Values.tls.secretName }}
            - {name: tls, mountPath: /etc/orlop/tls}
            {{- end }}
            {{- if $provisionSecret }}
            - {name: provision, mountPath: /etc/orlop/provision}
            {{- end }}
            {{- if $cloud.filesSecret }}
            - {name: cloud, mountPath: /etc/orlop/cloud}
            {{- end }}
            {{- if $masterKeys }}
            - {name: master-keys, mountPath: /etc/orlop/master-keys}
            {{- end }}
            {{- with $.Values.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
        {{- with $.Values.sidecars }}{{ toYaml . | nindent 8 }}{{ end }}
      volumes:
        - name: options
          configMap: {name: {{ $name }}}
        - name: secret
          secret:
            secretName: {{ include "orlop.secret" $ }}
            defaultMode: 0440
            items: [{key: join, path: join}, {key: token-key, path: token-key}]
        {{- if $.Values.tls.secretName }}
        - name: tls
          secret: {secretName: {{ $.Values.tls.secretName }}, defaultMode: 0440}
        {{- end }}
        {{- with $provisionSecret }}
        - name: provision
          secret: {secretName: {{ . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with $cloud.filesSecret }}
        - name: cloud
          secret: {secretName: {{ . | quote }}, defaultMode: 0440}
        {{- end }}
        {{- with $masterKeys }}
        - name: master-keys
          secret: {secretName: {{ . | quote }}, defaultMode: 0440, items: [{key: keys, path: keys}]}
        {{- end }}
        {{- with $.Values.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
  volumeClaimTemplates:
    {{- range $i := until ($.Values.disks.count | int) }}
    - metadata: {name: disk-{{ $i }}}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $.Values.disks.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ $.Values.disks.size }}}}
    {{- end }}
{{- end }}
{{- range $zone := .Values.zones | default (list "") }}
---
{{- include "orlop.nodes" (dict "Values" $.Values "Release" $.Release "Chart" $.Chart "zone" $zone) }}
{{- end }}
