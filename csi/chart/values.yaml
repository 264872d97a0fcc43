# See docs/deploy/kubernetes.md#buckets-as-pod-volumes.

# The URL of the Orlop cluster's native API. Required. With gateways, give their Service, a comma, and the nodes' Service.
endpoint: ""
# A Secret in this namespace whose key ca.crt has the cluster's CA certificate.
caSecret: ""
# The audience of the service account tokens, as in `orlop issuer add --audience`.
audience: orlop
# The name that volumes give as their driver. Each Orlop cluster requires a release with its own name.
driverName: csi.orlop

image:
  repository: localhost/orlop-csi
  tag: latest
  digest: ""   # such as sha256:…; it takes precedence over the tag
  pullPolicy: IfNotPresent
  pullSecrets: []
# The mounters' image, such as example.com/orlop-csi:0.9.0 or …@sha256:…. "": the image above, except that `helm upgrade`
# keeps the installed image if nothing else about the mounters changes.
mounterImage: ""

# The kubelet's --root-dir.
kubeletDir: /var/lib/kubelet
# The volume for files that are being written, which all mounts of a node share: emptyDir (the default), ephemeral, or
# hostPath: {path: /mnt/nvme}. An emptyDir cannot have a sizeLimit, because evicting the mounter would end all mounts.
scratch: {}
# How much of that volume's disk all mounts together may use: a share, or a size of at least 64Mi.
scratchLimit: 10%
# How much of that disk they leave free. On the kubelet's disk, it must exceed the eviction thresholds (10% and 15% by default).
scratchReserve: 16%

# {}: requests of 10m CPU and 32Mi.
driverResources: {}
# {}: requests of 100m CPU and 512Mi. Each mount can take 256 MiB for read-ahead. Exceeding a memory limit can end all mounts of a node.
mounterResources: {}

# If the endpoint is a gateway, use the gateways' nodeSelector.
nodeSelector: {}
tolerations:
  - operator: Exists
