// Package opentelemetry tests node processes with OpenTelemetry's Python SDK and Apache Kafka. Run
// it with make test-telemetry.
package opentelemetry
