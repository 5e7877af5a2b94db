// Package broker runs an embedded Kafka broker (franz-go's kfake) and a producer of reference
// events, for the demo, benchmarks and tests. Nodes do not use it.
//
// A Broker owns kfake's goroutines, and a Producer owns those of its client. Close stops them. The
// broker keeps its records in memory unless it is configured with a directory.
package broker
