package store

import (
	"testing"
	"time"
)

func TestRestOfMerge(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name     string
		worked   time.Duration
		small    int
		flushing bool
		want     time.Duration
	}{
		{"it keeps up", 2 * ms, 21, false, 6 * ms},
		{"a flush comes first", 2 * ms, 21, true, 60 * ms},
		{"files pile up", 2 * ms, 48, false, 3 * ms},
		{"it is behind", 2 * ms, 3000, true, 0},
		{"the disk hung", time.Hour, 8, false, 250 * ms},
	} {
		if got := restAfter(c.worked, c.small, c.flushing); got != c.want {
			t.Errorf("%s: got a rest of %s, want %s", c.name, got, c.want)
		}
	}
}
