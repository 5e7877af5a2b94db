// Package opentelemetry tests node processes with OpenTelemetry's Python SDK and Apache Kafka. Run
// it with make suite NAME=telemetry.
//
// The suite needs a JDK, mvn, and python3 with venv.
package opentelemetry
