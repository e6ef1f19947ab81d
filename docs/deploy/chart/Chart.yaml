apiVersion: v2
name: wasmill
description: An event broker with WebAssembly transforms, an HTTP API and the Kafka protocol
type: application
version: 0.6.0-dev
appVersion: 0.6.0-dev
kubeVersion: ">=1.28.0-0"
