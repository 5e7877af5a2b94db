// Package kafkaconnect compares Nyala's Kafka Connect interface with a real worker, and runs three
// client libraries against it. Its tests have the build tag external: make test-connect.
package kafkaconnect
