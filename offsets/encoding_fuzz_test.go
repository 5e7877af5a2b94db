package offsets

import (
	"testing"
)

func FuzzParseTables(f *testing.F) {
	f.Add([]byte{})
	f.Add(sample().AppendTo(nil))
	rejecting := sample()
	rejecting.Advance(Segment{Range: Range{0, 5}})
	rejecting.Reject(Source{}, Rejection{3, 2})
	f.Add(rejecting.AppendTo(nil))
	c := &Checkpoints{}
	c.Raise(Source{"app", TopicID{3}, 1}, 99)
	f.Add(c.AppendTo(nil))
	c.CreateIfAbsent(Source{"app", TopicID{3}, 2}, 7)
	f.Add(c.AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		canonical(t, b, ParseLedger)
		canonical(t, b, ParseCheckpoints)
	})
}
