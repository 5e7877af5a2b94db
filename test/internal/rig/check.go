package rig

// Errors that a test does not expect.

import "testing"

// Check ends the test if there is an error.
func Check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Must returns the value, or panics if there is an error. It can wrap a call inside an expression.
func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
