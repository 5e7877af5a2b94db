package offsets

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// logOf returns records with the given timestamps, whose values repeat with a period.
func logOf(times []int64, period int) (log []Record) {
	for i, at := range times {
		log = append(log, Record{Offset: int64(i), Time: at, Hash: uint64(at)<<20 + uint64(i%period) + 1})
	}
	return log
}

func tailOf(log []Record) (tail Tail) {
	for _, r := range log {
		tail.Add(r)
	}
	return tail
}

// searchIn searches a log as a broker delivers it: from the first record that is recent enough.
func searchIn(log []Record, tail Tail) Found {
	from := slices.IndexFunc(log, func(r Record) bool { return r.Time >= tail.From() })
	s := NewSearch(tail, from == 0, 100)
	if from >= 0 {
		for _, r := range log[from:] {
			s.Add(r)
		}
	}
	return s.Found()
}

// drawLog draws a log whose timestamps never decrease, and often repeat.
func drawLog(t *rapid.T) []Record {
	var times []int64
	for at, n := range rapid.SliceOfN(rapid.IntRange(1, 12), 1, 6).Draw(t, "records per timestamp") {
		times = append(times, slices.Repeat([]int64{int64(at + 1)}, n)...)
	}
	return logOf(times, rapid.SampledFrom([]int{1, 2, 3, 1000}).Draw(t, "period"))
}

func TestSearchFindsTheCheckpointInACopyWithItsTimestamps(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log := drawLog(t)
		stored := rapid.IntRange(1, len(log)).Draw(t, "stored")
		tail := tailOf(log[:stored])
		if tail.Older.Records == 0 {
			return // nothing anchors it, so equal values may match several times
		}
		lastOlder := stored - int(tail.Newer.Records) - 1
		copied := log[rapid.IntRange(0, lastOlder).Draw(t, "first copied"):]
		if got := searchIn(copied, tail).Ends; !slices.Equal(got, []int64{int64(stored - 1)}) {
			t.Fatalf("got %v, want %d", got, stored-1)
		}
	})
}

func TestSearchFindsNothingInAMirrorThatLags(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		log := drawLog(t)
		copied := log[:rapid.IntRange(0, len(log)-1).Draw(t, "copied")]
		if got := searchIn(copied, tailOf(log)).Ends; got != nil {
			t.Fatalf("got %v", got)
		}
	})
}

func TestSearchReportsRepeatsAndNewerRecords(t *testing.T) {
	log := logOf([]int64{1, 2, 2, 3, 3}, 1000)
	tail, foreign := tailOf(log), Record{Offset: 77, Time: 9, Hash: 9}
	if got := searchIn(slices.Concat(log, log[1:]), tail); len(got.Ends) != 2 {
		t.Errorf("a mirror that restarted: got %+v", got)
	}
	if got := searchIn(slices.Concat(log[:3], []Record{foreign}, log[3:]), tail); len(got.Ends) != 1 || got.Newer != 77 {
		t.Errorf("a record between the stretches: got %+v", got)
	}
	if got := searchIn(log[4:], tail); !slices.Equal(got.Ends, []int64{4}) {
		t.Errorf("a copy of only the last record: got %+v", got)
	}
}

func TestMarksFollowTheirCheckpoints(t *testing.T) {
	var c Checkpoints
	s := Source{Connector: "app", Topic: TopicID{1}}
	first := Mark{tailOf(logOf([]int64{1, 2}, 9)), Epoch{true, 3, 1}}
	c.RaiseMarked(s, 10, first)
	c.RaiseMarked(s, 5, Mark{tailOf(logOf([]int64{7}, 9)), Epoch{true, 2, 0}})
	if got := c.Mark(s); got != first {
		t.Errorf("after a stale owner: got %+v, want %+v", got, first)
	}
	parsed, err := ParseCheckpoints(c.AppendTo(nil))
	if err != nil || parsed.Mark(s) != first {
		t.Errorf("parsed: got %+v, %v", parsed, err)
	}
	for name, move := range map[string]func(*Checkpoints){
		"raised": func(c *Checkpoints) { c.Raise(s, 11) }, "lowered": func(c *Checkpoints) { c.Lower(s, 9) },
	} {
		moved := c.Clone()
		move(moved)
		if got := moved.Mark(s); got != (Mark{Epoch: first.Epoch}) {
			t.Errorf("%s without a mark: got %+v, want only the epoch", name, got)
		}
	}
}

func FuzzParseMarks(f *testing.F) {
	var c Checkpoints
	c.RaiseMarked(Source{Connector: "a"}, 2, Mark{tailOf(logOf([]int64{1, 2}, 9)), Epoch{true, 0, 0}})
	c.RaiseMarked(Source{Connector: "b"}, 1, Mark{Tail: tailOf(logOf([]int64{1}, 9))})
	f.Add(c.AppendTo(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		if parsed, err := ParseCheckpoints(b); err == nil && !slices.Equal(parsed.AppendTo(nil), b) {
			t.Fatalf("the encoding of % x is not canonical", b)
		}
	})
}
