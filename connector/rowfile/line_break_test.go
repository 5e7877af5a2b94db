package rowfile

import (
	"bytes"
	"strings"
	"testing"
)

func TestLineBreakAtAnyPosition(t *testing.T) {
	for _, n := range []int{0, 1, 2046, 2047, 2048, 2049, 5000} {
		for _, end := range []string{"", "\r", "\n", "\r\n", "\n\r", "\rx\n"} {
			text := []byte(strings.Repeat("x", n) + end)
			if got, want := indexLineBreak(text), bytes.IndexAny(text, "\r\n"); got != want {
				t.Errorf("%q after %d bytes: got %d, want %d", end, n, got, want)
			}
		}
	}
}
