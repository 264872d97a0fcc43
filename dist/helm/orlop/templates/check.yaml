{{- /* A Job that runs `orlopd --check` in the nodes' container, and one for the gateways, before Helm or Argo CD changes anything.
       The nodes' Job also checks the feature level of the running cluster.
       It must start although nothing else of this revision exists. So the options come from its own annotations, Secrets and
       ConfigMaps are optional, and all other volumes are empty directories. */}}
{{- if ne (toString .Values.checkOptions) "false" }}
{{- $zone := .Values.zones | default (list "") | first }}
{{- $nodes := include "orlop.nodes" (dict "Values" .Values "Release" .Release "Chart" .Chart "zone" $zone) | fromYaml }}
{{- $checks := list (dict "set" $nodes "files" (include "orlop.files" .) "name" "check") }}
{{- if (.Values.gateway | default dict).enabled }}
{{- $checks = append $checks (dict "set" (include "orlop.gateways" . | fromYaml) "files" (include "orlop.gateway.files" .) "name" "gateway-check") }}
{{- end }}
{{- range $check := $checks }}
{{- with $ }}
{{- $set := $check.set }}
{{- $pod := $set.spec.template.spec }}
{{- $node := first $pod.containers }}

{{- $files := dict "options" (fromYaml $check.files) }}
{{- if not .Values.existingSecret }}
{{- $_ := set $files "secret" (dict "join" (repeat 32 "x") "token-key" (repeat 32 "x")) }}
{{- end }}
{{- $annotations := dict "linkerd.io/inject" "disabled" }}
{{- $volumes := list }}
{{- range $volume := $pod.volumes }}
  {{- if hasKey $files .name }}
    {{- $items := list }}
    {{- range $file, $text := get $files .name }}
      {{- $_ := set $annotations (print "orlop/" $file) $text }}
      {{- $items = append $items (dict "path" $file "fieldRef" (dict "fieldPath" (printf "metadata.annotations['orlop/%s']" $file))) }}
    {{- end }}
    {{- $volume = dict "name" .name "downwardAPI" (dict "defaultMode" 0440 "items" $items) }}
  {{- else if or .secret .configMap }}
    {{- $_ := set (or .secret .configMap) "optional" true }}
  {{- else }}
    {{- $volume = dict "name" .name "emptyDir" dict }}
  {{- end }}
  {{- $volumes = append $volumes $volume }}
{{- end }}
{{- range $set.spec.volumeClaimTemplates }}
  {{- $volumes = append $volumes (dict "name" .metadata.name "emptyDir" dict) }}
{{- end }}

{{- range concat $node.env ($node.envFrom | default list) }}
  {{- $from := .valueFrom | default . }}
  {{- with or $from.secretKeyRef $from.configMapKeyRef $from.secretRef }}{{ $_ := set . "optional" true }}{{ end }}
{{- end }}
{{- $mounts := list }}
{{- range $node.volumeMounts }}{{ $mounts = append $mounts .mountPath }}{{ end }}
{{- $container := pick $node "name" "image" "imagePullPolicy" "args" "envFrom" "securityContext" "volumeMounts" }}
{{- $_ := set $container "env" (append $node.env (dict "name" "MOUNTS" "value" (join " " $mounts))) }}
{{- if eq $check.name "check" }}
  {{- $key := dict "secretName" (include "orlop.secret" .) "optional" true "defaultMode" 0440 "items" (list (dict "key" "token-key" "path" "token-key")) }}
  {{- $volumes = append $volumes (dict "name" "running" "secret" $key) }}
  {{- $_ := set $container "volumeMounts" (append $container.volumeMounts (dict "name" "running" "mountPath" "/etc/orlop/running")) }}
  {{- $at := dict "name" "RUNNING_AT" "value" (printf "%s.%s.svc:8080" (include "orlop.name" .) .Release.Namespace) }}
  {{- $_ := set $container "env" (concat $container.env (list $at (dict "name" "RUNNING_KEY" "value" "/etc/orlop/running/token-key"))) }}
{{- end }}
{{- $_ := set $container "command" (list "/bin/sh" "-c" (.Files.Get "files/check.sh") "check") }}
{{- $_ := set $container "resources" (fromYaml "{requests: {cpu: 100m, memory: 128Mi}, limits: {cpu: 500m, memory: 256Mi}}") }}
{{- $_ := set $container "terminationMessagePolicy" "FallbackToLogsOnError" }}

{{- /* Both Jobs run where nodes do, because there may be no host for gateways at the moment. */}}
{{- $spec := pick $nodes.spec.template.spec "securityContext" "imagePullSecrets" "tolerations" "nodeSelector" }}
{{- /* The release's own PriorityClass may not exist yet. */}}
{{- with .Values.priorityClassName }}{{ $_ := set $spec "priorityClassName" . }}{{ end }}
{{- $_ := set $spec "affinity" (pick ($nodes.spec.template.spec.affinity | default dict) "nodeAffinity") }}
{{- $_ := unset ($spec.nodeSelector | default dict) "topology.kubernetes.io/zone" }}
{{- $_ := set $spec "automountServiceAccountToken" false }}
{{- $spec = merge $spec (dict "restartPolicy" "Never" "containers" (list $container) "volumes" $volumes) }}
{{- /* The Services and the disruption budget must not select this pod, and a service mesh's sidecar would never exit. */}}
{{- $labels := dict "app.kubernetes.io/name" "orlop-check" "app.kubernetes.io/instance" .Release.Name "sidecar.istio.io/inject" "false" }}
{{- $template := dict "metadata" (dict "labels" (merge $labels (.Values.podLabels | default dict)) "annotations" $annotations) "spec" $spec }}
---
apiVersion: batch/v1
kind: Job
metadata:
  # A Job cannot be changed, so `kubectl apply` requires a new name for new values.
  name: {{ include "orlop.name" . }}-{{ $check.name }}-{{ toJson $template | sha256sum | trunc 8 }}
  labels: {{- include "orlop.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
    helm.sh/hook-output-log-policy: hook-failed
spec:
  backoffLimit: 0
  activeDeadlineSeconds: 900
  ttlSecondsAfterFinished: 3600
  template: {{- toYaml $template | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
