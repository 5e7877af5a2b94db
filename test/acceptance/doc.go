// Package acceptance tests the built binary end to end against a real Apache Kafka. It kills,
// pauses and resumes node processes, kills the broker, changes the topic, and compares every
// committed record with the table. trial_test.go defines one run, faults_test.go its faults, and
// oracle_test.go the invariants that are checked afterwards.
// upgrade_test.go replaces the nodes of the last release one at a time, under the same load.
package acceptance
