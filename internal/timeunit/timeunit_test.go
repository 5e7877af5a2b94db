package timeunit

import "testing"

func TestOnlyACoarserUnitIsSuspected(t *testing.T) {
	const now = 1_795_000_000 // in seconds
	for _, c := range []struct {
		name              string
		micros, perSecond int64
		want              bool
	}{
		{"seconds as milliseconds", now * 1000, 1e3, true},
		{"seconds as microseconds", now, 1e6, true},
		{"milliseconds as microseconds", now * 1000, 1e6, true},
		{"seconds as nanoseconds", now / 1000, 1e9, true},
		{"no unit is coarser than seconds", now * 1000, 1, false},
		{"half an hour in milliseconds", now, 1e3, false},
		{"the right unit", now * 1e6, 1e3, false},
		{"zero", 0, 1e9, false},
		{"before 1970", -now * 1000, 1e9, false},
		{"the last suspect", MisreadEnd - 1, 1e3, true},
		{"later in 1970", MisreadEnd, 1e9, false},
	} {
		if got := Misread(c.micros, c.perSecond); got != c.want {
			t.Errorf("%s: got %t", c.name, got)
		}
	}
}
