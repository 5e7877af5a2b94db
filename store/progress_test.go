package store

import (
	"math"
	"runtime"
	"testing"
	"time"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/vfs"
)

// fromEach returns a Write with one row from each partition, all at the same offset.
func fromEach(partitions int, offset int64) []byte {
	b := batch.NewBuilder(pairSchema().Columns, partitions)
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite}}
	for i := range partitions {
		b.Columns[0].AppendInt(offset*int64(partitions) + int64(i))
		b.Columns[1].AppendInt(offset)
		w.Segments = append(w.Segments, offsets.Segment{
			Source: offsets.Source{Connector: "c", Partition: int32(i)}, Range: offsets.Range{First: offset, Next: offset + 1}})
		w.Refs, w.Segment, w.Delta = append(w.Refs, batch.Ref{Row: uint32(i)}), append(w.Segment, uint16(i)), append(w.Delta, 0)
	}
	w.Batches = []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

func liveHeap() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

// The budget accounts for what a tablet retains per source: with a thousand partitions, that is more
// than the rows.
func TestBudgetCoversManySources(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const partitions, minutes = 1000, 120
	s := newSingle(t, vfs.NewMem())
	heap, used := liveHeap(), s.manager.budget.Used()
	for i := range int64(minutes) {
		if r := s.apply(fromEach(partitions, i), (i+1)*time.Minute.Microseconds()); r.Rows != partitions {
			t.Fatalf("got %+v", r)
		}
	}
	heap, used = liveHeap()-heap-s.manager.pool.Bytes(), s.manager.budget.Used()-used // the pool has a limit of its own
	if heap > used+used/10 {
		t.Errorf("the tablet retains %d bytes, but the budget counts %d", heap, used)
	}
	if got := s.manager.budget.Usage().Resident; got == 0 || got > 3<<19 {
		t.Errorf("the history of positions takes %d bytes, want about a mebibyte", got)
	}
	for minute := range int64(minutes + 1) { // the offsets below minute are applied
		for _, p := range s.Positions(minute * time.Minute.Microseconds()) {
			exact := p.NothingFrom == minute && (p.LaterFrom == minute || minute == minutes && p.LaterFrom == math.MaxInt64)
			if !exact && (minute > minutes-20 || p.NothingFrom < minute || p.LaterFrom > minute) {
				t.Fatalf("after %d minutes: got %+v", minute, p)
			}
		}
	}
}

// A reader can still hold a tablet that has been closed. Its bounds must stay valid.
func TestPositionsOfClosedTablet(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	for i := range int64(3) {
		s.apply(fromEach(1, i), (i+1)*time.Minute.Microseconds())
	}
	s.cancel = func() {} // this tablet has no goroutine to stop
	s.done = make(chan struct{})
	close(s.done)
	if err := s.close(); err != nil {
		t.Fatal(err)
	}
	if got := s.Positions(time.Minute.Microseconds()); len(got) != 1 || got[0].NothingFrom < 1 || got[0].LaterFrom > 1 {
		t.Errorf("got %+v, want bounds that include offset 1", got)
	}
}
