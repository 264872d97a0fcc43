# A gateway with a cache on each GPU host. These hosts get no secret. See docs/deploy/gateways.md.
gateway:
  enabled: true
  trusted: false
  nodeSelector: {nvidia.com/gpu.present: "true"}
  tolerations:
    - {key: nvidia.com/gpu, operator: Exists}
  cache:
    hostPath: /mnt/nvme
    size: 2Ti
