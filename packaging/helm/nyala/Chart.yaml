apiVersion: v2
name: nyala
description: Kafka topics as replicated, updatable, columnar tables
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.27.0-0"
