apiVersion: v2
name: nyala
description: Kafka topics as replicated, updatable, columnar tables
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.27.0-0"
