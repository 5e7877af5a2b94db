// Package policy decides which DiskRowSets of a tablet to compact, and how urgent that is.
//
// It decides from what the manifest says about the files, and reads none of them. A Policy selects
// the inputs (policy.go), using the key space to see which files overlap (key_space.go). A Shape
// summarizes one manifest's rowsets, and remembers the selection. Its debt tells package store how
// fast to compact, and when to slow writes (debt.go).
//
// Only the leader consults the policy. The log records the result, so a change of these rules needs
// no new data format.
//
// The package starts no goroutines. A Shape is safe for concurrent use.
package policy
