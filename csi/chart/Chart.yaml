apiVersion: v2
name: orlop-csi
description: Mounts Orlop buckets into pods
type: application
version: 0.2.0
kubeVersion: ">=1.27.0-0"
