package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// documents is a tablet whose rows have a key, a number and a large value.
type documents struct {
	*single
	count, size int
}

// newDocuments flushes the rows, and then leaves a Budget of a quarter of their size.
func newDocuments(t *testing.T, fsys vfs.FS, count, size int, rule schema.MergeRule) *documents {
	s := pairSchema()
	s.Columns = append(s.Columns, schema.Column{ID: 3, Name: "doc", Type: schema.Type{Kind: schema.Binary}, Nullable: true, Merge: rule})
	d := &documents{newSingleOf(t, fsys, s), count, size}
	d.manager.cancel()
	<-d.manager.done
	d.manager.options.FlushBytes = int64(count * size / 8)
	d.apply(textEntry(s, count, 0, d.document), 0)
	d.flush(0)
	d.manager.budget.SetLimit(int64(count * size / 4))
	return d
}

func (d *documents) document(key int) []byte {
	return bytes.Repeat(fmt.Appendf(nil, "%8d", key), d.size/8)
}

// update sets the number of all rows, in one small entry.
func (d *documents) update(number int64) Result {
	return d.apply(textEntry(d.Schema(), d.count, number, nil), 0)
}

func (d *documents) scan(ordered bool) *Scanner {
	s, err := d.Scan(ScanOptions{Columns: []schema.ColumnID{1, 2, 3}, Ordered: ordered})
	if err != nil {
		d.tb.Fatal(err)
	}
	return s
}

// read checks the rows that a scan returns, closes it, and returns its error.
func (d *documents) read(s *Scanner, number int64) error {
	defer s.Close()
	for seen := 0; ; {
		b, err := s.Next()
		if err == io.EOF && seen == d.count {
			return nil
		} else if err != nil {
			return err
		}
		for i := range b.Rows {
			if key := int(b.Columns[0].Int(i)); b.Columns[1].Int(i) != number || !bytes.Equal(b.Columns[2].Bytes(i), d.document(key)) {
				d.tb.Fatalf("key %d: got the number %d and the document %.20q", key, b.Columns[1].Int(i), b.Columns[2].Bytes(i))
			}
		}
		seen += b.Rows
	}
}

func (d *documents) check(number int64) {
	d.tb.Helper()
	if err := errors.Join(d.read(d.scan(false), number), d.read(d.scan(true), number)); err != nil {
		d.tb.Fatal(err)
	}
}

func (d *documents) hasSpillFile() bool {
	d.sweep()
	names, _ := d.fs.List(d.dir)
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(name, "spilled") })
}

// heapWatcher measures the live heap whenever a file has grown by 4 MiB.
type heapWatcher struct {
	vfs.FS
	peak int64
}

type heapWatchedFile struct {
	vfs.File
	watcher *heapWatcher
}

func (w *heapWatcher) measure() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	w.peak = max(w.peak, int64(stats.HeapAlloc))
	return int64(stats.HeapAlloc)
}

func (w *heapWatcher) Create(name string) (vfs.File, error) {
	f, err := w.FS.Create(name)
	return heapWatchedFile{f, w}, err
}

func (f heapWatchedFile) WriteAt(p []byte, off int64) (int, error) {
	if off>>22 != (off+int64(len(p)))>>22 {
		f.watcher.measure()
	}
	return f.File.WriteAt(p, off)
}

// An entry of 4 KB updates 64 MiB of rows, first in a file and then in the MemRowSet.
func TestSmallEntryOfLargeRowsStaysWithinMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, rule := range []schema.MergeRule{"", schema.MergeFirst} {
		t.Chdir(t.TempDir())
		heap := &heapWatcher{FS: vfs.OS()}
		d := newDocuments(t, heap, 256, 256<<10, rule)
		before := heap.measure()
		heap.peak = 0
		d.update(1)
		d.update(2)
		heap.measure()
		if grown, used := heap.peak-before, d.manager.budget.Used(); grown > 32<<20 || used > d.manager.budget.Limit() {
			t.Errorf("rule %q: the heap grew by %d MiB, and the budget has %d MiB, want at most 32 and 16", rule, grown>>20, used>>20)
		}
		cancelled, cancel := context.WithCancel(t.Context())
		cancel()
		if d.AwaitLargeFlushes(cancelled, d.LastTimestamp()) == nil {
			t.Error("an engine would be served a file of 64 MiB from memory")
		}
		d.check(2)
		d.flush(0)
		d.check(2)
		if err := d.AwaitLargeFlushes(cancelled, d.LastTimestamp()); err != nil {
			t.Errorf("an engine waits after the flush: %v", err)
		}
	}
}

func TestReplicasAgreeWhateverTheySpill(t *testing.T) {
	var outcomes []string
	for _, limit := range []int64{1, 1 << 30} {
		d := newDocuments(t, vfs.NewMem(), 20, 8000, "")
		d.manager.budget.SetLimit(limit)
		r := d.update(1)
		if d.hasSpillFile() != (limit == 1) {
			t.Fatalf("budget of %d bytes: spilled is %t", limit, d.hasSpillFile())
		}
		d.apply(freezeCommand{after: d.mu.lastFreeze}.entry(), 0)
		outcomes = append(outcomes, fmt.Sprint(r, d.work(), d.commitOf(d.mu.frozen[0])))
	}
	if outcomes[0] != outcomes[1] {
		t.Errorf("got %s with spilled values, and %s without", outcomes[0], outcomes[1])
	}
}

func TestSpillFileLastsAsLongAsItsReaders(t *testing.T) {
	d := newDocuments(t, vfs.NewMem(), 20, 8000, "")
	d.update(1)
	s := d.scan(true)
	d.flush(0)
	if !d.hasSpillFile() {
		t.Error("the file was deleted during a scan")
	}
	if err := d.read(s, 1); err != nil || d.hasSpillFile() {
		t.Errorf("after the scan: got %v, and the file exists: %t", err, d.hasSpillFile())
	}
}

func TestExpandingWritesWaitForTheFlush(t *testing.T) {
	for _, diskError := range []error{nil, syscall.ENOSPC} {
		fsys := vfs.NewFaulty(vfs.NewMem(), vfs.Rule{Op: vfs.OpWrite, Path: "spilled-*", Err: diskError})
		d := newDocuments(t, fsys, 20, 8000, "")
		d.update(1)
		d.check(1)
		entry := textEntry(d.Schema(), 1, 2, nil)
		if _, err := d.Throttle(entry); err != errAwaitsFlush {
			t.Errorf("disk error %v: before the flush: got %v, want the write to wait", diskError, err)
		}
		d.flush(0)
		if _, err := d.Throttle(entry); err != nil {
			t.Errorf("disk error %v: after the flush: %v", diskError, err)
		}
	}
}

// No user of a damaged value may take it for an empty one.
func TestDamagedSpillFileStopsTheTablet(t *testing.T) {
	users := map[string]func(d *documents) error{
		"scan":         func(d *documents) error { return d.read(d.scan(false), 1) },
		"ordered scan": func(d *documents) error { return d.read(d.scan(true), 1) },
		"update":       func(d *documents) error { return d.update(2).Err() },
		"flush": func(d *documents) error {
			d.apply(freezeCommand{after: d.mu.lastFreeze}.entry(), 0)
			return d.work()
		},
		"engine": func(d *documents) error {
			parts, _ := d.Parts(0)
			_, err := parts[len(parts)-1].Serve(new(rowset.Encoder), d.Schema())
			return err
		},
	}
	for name, use := range users {
		d := newDocuments(t, vfs.NewMem(), 20, 8000, "")
		d.update(1)
		file := d.mu.mem.spill.Load()
		f, _ := d.fs.OpenFile(path.Join(d.dir, file.Name()))
		f.WriteAt([]byte("x"), file.Bytes()-100)
		if use(d) == nil {
			t.Errorf("%s: the damage went unnoticed", name)
		}
		d.work()
		if d.Err() == nil || !strings.Contains(d.Err().Error(), "crc") {
			t.Errorf("%s: the tablet has the error %v, want a wrong crc", name, d.Err())
		}
	}
}

// A replica that cannot read its own values has not diverged from the leader: its disk is at fault.
func TestDamagedSpillFileIsNoDivergence(t *testing.T) {
	d := newDocuments(t, vfs.NewMem(), 20, 8000, "")
	entry := textEntry(d.Schema(), d.count, 1, nil)
	batch.SetSemantics(entry, batch.SecondSemantics) // the checksums then cover the values
	d.apply(entry, 0)
	file := d.mu.mem.spill.Load()

	d.apply(freezeCommand{after: d.mu.lastFreeze}.entry(), 0)
	if err := d.work(); err != nil {
		t.Fatal(err)
	}
	d.apply(d.commitOf(d.mu.frozen[0]).entry(), 0)

	f, _ := d.fs.OpenFile(path.Join(d.dir, file.Name()))
	f.WriteAt([]byte("x"), file.Bytes()-100)
	d.work()
	d.work()
	if d.mu.differs != nil {
		t.Errorf("got %v, want no divergence", d.mu.differs)
	}
	if d.Err() == nil || !strings.Contains(d.Err().Error(), "crc") {
		t.Errorf("the tablet has the error %v, want a wrong crc", d.Err())
	}
}

// A row has 200 large values, one of them JSON. A page of each is far more than the Budget.
func TestUpdateOfWideLargeRowsStaysWithinMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	t.Chdir(t.TempDir())
	table, heap, keys := pairSchema(), &heapWatcher{FS: vfs.OS()}, []int64{}
	for id := range schema.ColumnID(200) {
		table.Columns = append(table.Columns,
			schema.Column{ID: 3 + id, Name: fmt.Sprint("c", id), Type: schema.Type{Kind: schema.Binary}, Nullable: true})
	}
	table.Columns[2].Type.Kind = schema.JSON
	s, random, value := newSingleOf(t, heap, table), rand.NewChaCha8([32]byte{}), make([]byte, 5000)
	for key := range int64(40) {
		row := batch.NewBuilder(table.Columns, 1)
		row.Columns[0].AppendInt(key)
		row.Columns[1].AppendInt(0)
		row.Columns[2].AppendBytes(bytes.Repeat([]byte("1"), 2000))
		for i := 3; i < len(row.Columns); i++ {
			random.Read(value)
			row.Columns[i].AppendBytes(value)
		}
		s.apply(batch.AppendWrite(nil, &batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Batches: []batch.Batch{row.View()},
			Refs: []batch.Ref{{}}}), 0)
		keys = append(keys, key, 1)
	}
	s.flush(0)
	s.manager.cancel()
	<-s.manager.done
	s.manager.budget.SetLimit(1 << 20)
	before := heap.measure()
	heap.peak = 0
	s.apply(pairs(batch.Update, keys...), 0)
	if grown := heap.peak - before; heap.peak == 0 || grown > 24<<20 {
		t.Errorf("the heap grew by %d MiB, want at most 24", grown>>20)
	}
	parts, _ := s.Parts(0)
	if _, err := parts[1].Serve(new(rowset.Encoder), &schema.Schema{Version: 1, Key: table.Key, Columns: table.Columns[:3]}); err != nil {
		t.Errorf("spilled JSON is not served: %v", err)
	}
}

// Each row has one large value, and the next row has it in another column. One value of each column, which Apply
// reads ahead, is 20 MB. If each column also kept the memory of a batch, the heap would grow by over 100 MiB.
func TestUpdateOfRowsOfManyKindsStaysWithinMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const kinds = 199
	t.Chdir(t.TempDir())
	table, heap, keys := pairSchema(), &heapWatcher{FS: vfs.OS()}, []int64{}
	for id := range schema.ColumnID(kinds) {
		table.Columns = append(table.Columns,
			schema.Column{ID: 3 + id, Name: fmt.Sprint("c", id), Type: schema.Type{Kind: schema.Binary}, Nullable: true})
	}
	s, value := newSingleOf(t, heap, table), make([]byte, 100_000)
	for key := range 3 * kinds {
		row := batch.NewBuilder(table.Columns, 1)
		for i := range row.Columns {
			row.Columns[i].AppendValue(schema.Value{Int: int64(key), Bytes: value, Null: i >= 2 && i-2 != key%kinds})
		}
		s.apply(batch.AppendWrite(nil, &batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Batches: []batch.Batch{row.View()},
			Refs: []batch.Ref{{}}}), 0)
		keys = append(keys, int64(key), 1)
	}
	s.flush(0)
	s.manager.cancel()
	<-s.manager.done
	s.manager.budget.SetLimit(1 << 20)
	before := heap.measure()
	heap.peak = 0
	s.apply(pairs(batch.Update, keys...), 0)
	if grown := heap.peak - before; heap.peak == 0 || grown > 60<<20 {
		t.Errorf("the heap grew by %d MiB, want at most 60", grown>>20)
	}
}
