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
# The volume for files that are being written, which all mounts of a node share: emptyDir (the default), ephemeral, or
# hostPath: {path: /mnt/nvme}. An emptyDir cannot have a sizeLimit, because evicting the mounter would end all mounts.
scratch: {}
# Each mount can take 256 MiB of memory for read-ahead.
mounterResources: {}

# If the endpoint is a gateway, use the gateways' nodeSelector.
nodeSelector: {}
tolerations:
  - operator: Exists
