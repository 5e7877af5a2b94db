// Package demo runs a complete cluster on one machine: three node processes, and a Kafka broker and
// a producer in this process. At the end, it exports the table and verifies that each record is
// present exactly once. The subcommands broker and produce stand in for Kafka in the tutorial.
// If DuckDB is installed, a fourth process is the SQL gateway.
//
// The check is independent of the code under test. The producer keeps a hash of each event that the
// broker acknowledged, by partition and offset (tally). Each row of a scan and of the exported
// files carries its partition and offset. Each offset must appear exactly once, with the same hash.
//
// The goroutines are the producer, chaos, restartEnded and the watch, all of which run waits for,
// and one per process, which ends with its process. The processes exit with the demo, however it
// ends: on Linux the kernel kills them, and elsewhere a guard does.
package demo
