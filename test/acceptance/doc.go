// Package acceptance tests the built binary end to end against a real Apache Kafka. It kills,
// pauses and resumes node processes, kills the broker, changes the topic, and compares every
// committed record with the table. trial_test.go defines one run, faults_test.go its faults, and
// oracle_test.go the invariants that are checked afterwards.
//
// The exported names are those of earlier releases. They forward to test/internal/rig, which the
// tests use directly.
package acceptance
