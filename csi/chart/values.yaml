# See docs/deploy/volumes.md.

# The URL of the Orlop cluster's native API. Required.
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
  pullPolicy: IfNotPresent
  pullSecrets: []

# The kubelet's --root-dir.
kubeletDir: /var/lib/kubelet
# The volume for files that are being written; {} is an emptyDir. All mounts of a node share it.
# Do not give an emptyDir a sizeLimit: the kubelet would evict the mounter, which ends all mounts.
scratch: {}
# Each mount can take 256 MiB of memory for read-ahead.
mounterResources: {}

nodeSelector: {}
tolerations:
  - operator: Exists
