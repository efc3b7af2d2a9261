apiVersion: v2
name: coordination
description: An ensemble of Coordination servers, compatible with Apache ZooKeeper
type: application
version: 0.12.0
appVersion: "0.12.0"
# The member id comes from the pod-index label, which Kubernetes sets from 1.28 on.
kubeVersion: ">=1.28.0-0"
keywords: [zookeeper, coordination, distributed-lock]
