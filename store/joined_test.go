package store

import (
	"bytes"
	"strings"
	"testing"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// stamped gives the writes the timestamps 100, 200 and so on.
func stamped(writes ...[]byte) [][]byte {
	for i, write := range writes {
		batch.Stamp(write, int64(100*(i+1)))
	}
	return writes
}

// applyJoined applies a joined entry of count writes, and returns their results.
func (s *single) applyJoined(entry []byte, count int) (results []Result) {
	s.tb.Helper()
	for _, encoded := range SplitResult(s.Apply([]Entry{{Index: s.mu.applied + 1, Term: 2, Data: entry}})[0], count) {
		r, err := ParseResult(encoded)
		if err != nil {
			s.tb.Fatal(err)
		}
		results = append(results, r)
	}
	return results
}

// Each write of a joined entry has the effect and the result that it has alone, also if another is rejected.
func TestJoinedWritesAreAppliedOneByOne(t *testing.T) {
	writes := stamped(
		segment(0, 0, 3),
		segment(0, 4, 6), // leaves a hole
		segment(0, 2, 5), // repeats a record of the first
		pairs(batch.Insert, 1, 10, 7, 70),
		pairs(batch.Delete, 2, 0),
	)
	alone, joined := newSingle(t, vfs.NewMem()), newSingle(t, vfs.NewMem())
	entry := batch.Join(writes)
	if err := Validate(entry); err != nil {
		t.Fatal(err)
	}

	for i, got := range joined.applyJoined(entry, len(writes)) {
		want := alone.apply(bytes.Clone(writes[i]), int64(100*(i+1)))
		want.Index = 1
		if got != want {
			t.Errorf("write %d: got %+v, want %+v", i, got, want)
		}
	}
	if applied := joined.Status().Applied; applied != 1 {
		t.Errorf("got the applied index %d, want 1", applied)
	}

	joined.flush(0)
	joined.want(200, "0=0 1=1 2=2 ")
	joined.want(400, "0=0 1=1 2=2 3=3 4=4 7=70 ")
	joined.want(0, "0=0 1=1 3=3 4=4 7=70 ")
	if dump := DumpEntry(entry); strings.Count(dump, "write at") != len(writes) {
		t.Errorf("got the dump %q, want each write in it", dump)
	}
}

// All replicas reject a joined entry that has a command. One that finds a wrong checksum stops before it
// has applied any of the writes.
func TestInvalidJoinedEntries(t *testing.T) {
	corrupt := batch.Join(stamped(segment(0, 0, 3), segment(0, 3, 6)))
	corrupt[len(corrupt)-1] ^= 1
	for want, entry := range map[Outcome][]byte{
		Malformed: batch.Join(stamped(segment(0, 0, 3), AdvanceEntry(5))),
		Failed:    corrupt,
	} {
		s := newSingle(t, vfs.NewMem())
		for _, r := range s.applyJoined(entry, 2) {
			if r.Outcome != want {
				t.Errorf("got %+v, want %s", r, want)
			}
		}
		if s.mu.mem.Rows != 0 || Validate(entry) == nil {
			t.Errorf("%s: got %d rows, and %v from Validate", want, s.mu.mem.Rows, Validate(entry))
		}
	}
}

func TestOnlySmallWritesAreJoined(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	if !s.MayJoin(segment(0, 0, 3)) || s.MayJoin(segment(0, 0, 5000)) || s.MayJoin(AdvanceEntry(5)) {
		t.Error("want only the small write to be joined")
	}
}
