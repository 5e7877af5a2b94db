// Package kafkaconnect compares Nyala's Kafka Connect interface with a real worker, and runs three
// client libraries against it. Its tests have the build tag external: make suite NAME=connect.
//
// The suite needs a JDK, mvn, and python3 with venv.
package kafkaconnect
