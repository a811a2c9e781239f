apiVersion: v2
name: firn
description: S3-compatible object store for lakehouse engines, a cluster over the drives of several nodes
type: application
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">=1.25.0-0"
