// Package stall ends work on remote storage when it stops making progress, rather than at a fixed
// deadline, which a slow link or a long listing would miss. Until then, its Transport repeats the
// requests of that work that get no response, or that an overloaded server rejects.
//
// The state travels in the context, because an S3 client lies between Run and the Transport. The
// package has timers, but no goroutines.
package stall
