//go:build !invariants

package assert

// The value of Invariants without the invariants build tag.

// Invariants is false in binaries built without the invariants tag. See invariants_on.go.
const Invariants = false
