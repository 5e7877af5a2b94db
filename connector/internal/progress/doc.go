// Package progress measures how far a job has got, estimates its remaining time, and formats both.
// Nodes and commands use it alike. It has no goroutines.
package progress
