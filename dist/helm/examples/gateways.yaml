# A gateway with a cache on each GPU host. Root on these hosts can read and change all data. See docs/deploy/gateways.md.
gateway:
  enabled: true
  nodeSelector: {nvidia.com/gpu.present: "true"}
  tolerations:
    - {key: nvidia.com/gpu, operator: Exists}
  cache:
    hostPath: /mnt/nvme
    size: 2Ti
