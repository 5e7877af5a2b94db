// Package failpoint names the steps at which tests cut the power of a node.
//
// A package declares its failpoints in failpoints.go, as the constants of an integer type and a
// [Names] table. Its options have a hook, Reached, which only tests set. Without a hook, passing a
// failpoint costs one comparison with nil. TestFailpoints in package connector crosses each one.
package failpoint
