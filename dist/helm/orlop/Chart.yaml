apiVersion: v2
name: orlop
description: Object store for AI data that speaks AIStore's API and S3
type: application
version: 0.9.0
appVersion: "0.9.0"
kubeVersion: ">=1.27.0-0"
