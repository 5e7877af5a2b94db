//go:build invariants

package assert

// The value of Invariants with the invariants build tag.

// Invariants is true in binaries built with the invariants tag, such as the tests. These run
// expensive checks and take rare code paths more often.
const Invariants = true
