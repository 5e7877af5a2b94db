// Package scale tests tables that are far larger than memory: make bench NAME=scale. Node processes, built as
// for users, read from Apache Kafka. The tests observe them only through HTTP, /proc and the sizes
// of their files, so they need Linux, and the nodes may be of another release.
//
// A generator stays a bounded number of records ahead of the nodes, and the topic is trimmed at
// their checkpoints. The generator adds up a hash of each row that should be live. A scan of the
// table must have the same count and sum, and sampled gets must find their values.
//
// A shape (shapes_test.go) grows its table from a usual size to ten times that, and compares the CPU
// time for a row of each typical operation. Meanwhile, another goroutine measures the speed of the cores.
//
// Each run writes samples.csv, plot.svg, report.txt and the nodes' logs to its own folder as it
// proceeds. A figure beyond its limit fails the test but does not end it. No limit is a wall time,
// so parts can share a machine. The exception is the part nodes, which compares the cost and the
// freshness of one stream of events in clusters of several sizes.
//
// The test's goroutine produces the records and controls the nodes. One more goroutine takes the
// samples and trims the topic; the test's cleanup waits for it. While a long job runs, a third one
// produces the records. The part cold runs a few commands at a time in goroutines, and waits for them.
package scale
