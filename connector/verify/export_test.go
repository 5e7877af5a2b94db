package verify

import "testing"

// LimitMemory gives each verification only so many bytes, until a test that is not parallel ends.
func LimitMemory(t *testing.T, bytes int64) {
	usual := memoryMost
	memoryMost = bytes
	t.Cleanup(func() { memoryMost = usual })
}
