// Package history keeps a node's last hour of samples and its recent events in memory, for the console.
// Sampling reads only local counters. Nodes exchange their samples and events when a client requests them.
//
// [Recorder.Run] is the only goroutine, and the node waits for it. No lock is held while another is taken.
package history
