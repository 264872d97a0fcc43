# Runs on a laptop as it is. values.schema.json refuses values that cannot work. See docs/deploy/kubernetes.md.

# The number of nodes: 1, or at least 3. With zones, the number in each zone.
# New buckets store each object on three nodes (docs/protect/redundancy.md), so a third of the disk space is usable.
replicas: 3
# Names of zones as the label topology.kubernetes.io/zone of your machines has them: 3 or more. Each gets a StatefulSet, and
# the copies or slices of an object go to different zones.
zones: []

image:
  repository: localhost/orlop   # built by ./dev image
  tag: latest
  digest: ""                    # such as sha256:…; it takes precedence over the tag
  pullPolicy: IfNotPresent
  pullSecrets: []

# The disks of each node. `size` may grow later, `count` may not change.
disks:
  count: 1
  size: 10Gi
  storageClass: ""              # "": the cluster's default

# Initial values of the cluster configuration (orlop config show), such as redundancy: {copies: 2} for new buckets.
# They apply only to a new cluster. Change a running one with `orlop config set`.
config: {}
# Options of orlopd with _ for - (orlopd --help), such as log_level: debug.
options: {}
# Before an install or upgrade, a Job runs `orlopd --check` with the new image and values, and checks the feature level of
# the running cluster. If that fails, nothing is changed.
checkOptions: true

# Buckets, roles and users that are created once (docs/deploy/provisioning.md), such as buckets: [{name: data, versioning: true}].
# Secrets belong in a Secret that you create: its keys become files in /etc/orlop/provision, for password_file and secret_key_file.
provision:
  buckets: []
  roles: []
  users: []
  filesSecret: ""

# Credentials for cloud buckets (docs/use/cloud-buckets.md). Both name Secrets that you create.
cloud:
  envSecret: ""                 # its keys become environment variables, such as AWS_ACCESS_KEY_ID
  filesSecret: ""               # its keys become files in /etc/orlop/cloud
# More environment variables of orlopd, as `env` of a container.
env: []
serviceAccount:
  annotations: {}               # for workload identity, such as eks.amazonaws.com/role-arn

# The user and group ID of the pods. auto: the platform assigns them, as OpenShift's restricted-v2 requires.
runAsUser: 10001
# Listen on IPv6 as well as IPv4. Required where pods have IPv6 addresses only.
ipv6: false
# Use the network of the machine: one node on each, at the ports 8080, 9000 and 9080. The network policy then has no effect.
hostNetwork: false

# pods: transformers run as pods (docs/train/etl.md). Administrators of the store can then start any pod
# in this namespace, and so read its Secrets.
etl:
  pods: false

# A gateway on each selected host, for the pods and mounts on that host (docs/deploy/gateways.md).
gateway:
  enabled: false
  # Unset or false: the gateways get no Secret, and serve plain HTTP on their hosts. With true, root on these hosts can read
  # the release's keys, and so read and change all data. With tls it must be set, because trusted gateways serve HTTPS.
  trusted: null
  caConfigMap: ""               # with tls and trusted: false: a ConfigMap whose key ca.crt verifies the nodes; "": public CAs
  nodeSelector: {}              # such as nvidia.com/gpu.present: "true"
  tolerations: []               # such as [{key: nvidia.com/gpu, operator: Exists}]
  affinity: {}
  cache:
    hostPath: ""                # such as /mnt/nvme; the release gets a subdirectory, which uninstalling leaves. "": no cache on disk
    size: ""                    # such as 2Ti; "": half of the free space
  # Trusted gateways have the nodes' `options`, except those that they refuse, and loops, memory, cache_size, log_dir and cloud_ca.
  # These options take precedence, and "" removes one.
  options: {}
  # As the nodes' values of these names, which do not apply to gateways. Mount the files that options name here too.
  resources:
    requests: {cpu: 100m, memory: 256Mi}
  priorityClassName: ""
  podAnnotations: {}
  podLabels: {}
  env: []
  extraVolumes: []
  sidecars: []
  extraVolumeMounts: []

# A Secret with the keys join, token-key, access-key and secret-key. "": one is created, and retained when the chart is uninstalled.
# It is required with Argo CD and `helm template`.
existingSecret: ""
# A Secret whose key "keys" has the master keys for server-side encryption (docs/secure/encryption.md).
masterKeys:
  secretName: ""
tls:                            # for example from cert-manager
  secretName: ""                # of type kubernetes.io/tls, for the names *.RELEASE-nodes.NAMESPACE.svc and RELEASE.NAMESPACE.svc,
                                # and with trusted gateways RELEASE-gateway.NAMESPACE.svc

service:
  type: ClusterIP
  annotations: {}
# The ingress must accept bodies of any size. These annotations are for ingress-nginx.
ingress:
  className: ""
  annotations:
    nginx.ingress.kubernetes.io/proxy-body-size: "0"
    nginx.ingress.kubernetes.io/proxy-request-buffering: "off"
  s3Host: ""                    # "": no ingress for S3
  apiHost: ""                   # "": none for the native API. Gateways cannot forward through it: give them service.type LoadBalancer
  tlsSecretName: ""
# Who may use S3 and the native API, as `from` of a NetworkPolicy; []: everybody. Only nodes and trusted gateways can reach the cluster port.
networkPolicy:
  enabled: true
  clients: []
  monitoring: []                # if clients is set: who else may reach the native API's port, which serves /metrics

# Requires the Prometheus operator. Without it, these resources are not created.
monitoring:
  serviceMonitor: true
  tokenSecret: ""               # a Secret whose key "token" Prometheus sends; without it, metrics name no buckets
  rules: true
  dashboard: true               # a ConfigMap that Grafana's sidecar finds
  labels: {}

# The longest time that a pod stays Terminating: to move its objects when it is scaled away, or until the cluster can spare it.
scaleDown:
  waitSeconds: 86400

resources:
  requests: {cpu: 100m, memory: 256Mi}
nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
# Nodes and gateways without a priorityClassName get a PriorityClass that outranks ordinary pods. Creating it requires rights
# outside the namespace. Recommended.
createPriorityClass: false
podAnnotations: {}
podLabels: {}
# More `volumes` and `containers` of each pod, and more `volumeMounts` of orlopd.
extraVolumes: []
sidecars: []
extraVolumeMounts: []
