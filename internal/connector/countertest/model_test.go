package countertest

import "testing"

// TestModelRejectsWrongHistories gives it requests that do not overlap, after an increment by 1.
func TestModelRejectsWrongHistories(t *testing.T) {
	type step struct {
		request
		response
	}
	row := func(o outcome, state int64) response { return response{o, true, state} }
	reads := func(state int64) step { return step{request{kind: get}, row(applied, state)} }
	adds := func(k kind, expected int64, got response) step {
		return step{request{kind: k, expected: expected, amount: 4}, got}
	}
	done, lost := response{outcome: applied}, response{outcome: unknown}
	for name, test := range map[string]struct {
		steps []step
		valid bool
	}{
		"increment":                 {[]step{adds(increment, 0, done), reads(5)}, true},
		"doubled increment":         {[]step{adds(increment, 0, done), reads(9)}, false},
		"lost increment":            {[]step{adds(increment, 0, done), reads(1)}, false},
		"late unknown increment":    {[]step{adds(increment, 0, lost), reads(1), reads(5)}, true},
		"lost unknown increment":    {[]step{adds(increment, 0, lost), reads(1)}, true},
		"doubled unknown increment": {[]step{adds(increment, 0, lost), reads(9)}, false},
		"written after not_written": {[]step{adds(increment, 0, response{outcome: unwritten}), reads(5)}, false},
		"returned row":              {[]step{adds(incrementAndGet, 0, row(applied, 5))}, true},
		"stale returned row":        {[]step{adds(incrementAndGet, 0, row(applied, 1))}, false},
		"one winner":                {[]step{adds(compareAndSet, 1, done), adds(compareAndAdd, 1, row(failed, 5))}, true},
		"two winners":               {[]step{adds(compareAndSet, 1, done), adds(compareAndAdd, 1, done)}, false},
		"failed on its own write":   {[]step{adds(compareAndSet, 1, row(failed, 5))}, false},
		"wrong current row":         {[]step{adds(create, 0, row(failed, 4))}, false},
		"created twice":             {[]step{adds(create, 0, done)}, false},
		"deleted and created":       {[]step{adds(deleteIf, 1, done), adds(create, 0, done), reads(4)}, true},
		"deleted despite a 412":     {[]step{adds(deleteIf, 4, row(failed, 1)), reads(0)}, false},
	} {
		var h History
		id, first := h.next(increment)
		for _, s := range append([]step{{first, done}}, test.steps...) {
			h.record(id, s.request, h.ticks.Add(1), s.response)
		}
		if err := checkRow(id, h.mu.rows[id].operations); (err == nil) != test.valid {
			t.Errorf("%s: got %v, want valid = %t", name, err, test.valid)
		}
	}
}
