// Package probe has nodes test a destination before the cluster depends on it. Each node uses its own
// file, credentials and mounts, as its jobs will.
//
// A probe runs in a goroutine that is abandoned after a timeout, because nothing interrupts a call to a
// mount that hangs.
package probe
