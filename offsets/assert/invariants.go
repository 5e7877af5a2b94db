package assert

// The switch for the checks that only tests can afford.

// Invariants reports whether this binary runs expensive checks, and takes rare code paths more often.
// The tests do, and releases and benchmarks do not.
//
// The linker sets it, with -ldflags=-X=nyala/offsets/assert.invariants=on. A build tag would make it
// a constant, but then the tests could reuse no package that was compiled for the binary.
var Invariants = invariants == "on"

var invariants string
