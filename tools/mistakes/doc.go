// Package mistakes implements mutation testing: it breaks the design's safety rules on purpose, to
// prove that the tests detect each violation.
//
// Product code has no switches for this. For each mutation, the table in rules.go specifies the
// file and the text to replace. Overlay creates mutated copies of those files, and the go command's
// -overlay flag builds a test binary from them. The binary is built once, with each mutation
// guarded by a switch that is set through the environment (Switch). The tests in this package run
// the binary for each mutation, and expect the failure that the table specifies, because a run that
// fails for another reason proves nothing.
//
// TestRulesFindTheirCode in test/repo fails if a line that a mutation replaces has changed.
package mistakes
