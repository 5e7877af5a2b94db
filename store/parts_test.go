package store

import (
	"bytes"
	"errors"
	"io"
	"math"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// fileOf returns the file of a part. It reads the pages in unaligned pieces.
func fileOf(e *rowset.Encoder, p *Part, s *schema.Schema) ([]byte, error) {
	served, err := p.Serve(e, s)
	out := make([]byte, p.Stored())
	for off := 0; off < len(out) && err == nil; off += 97 {
		err = p.ReadStored(out[off:min(off+97, len(out))], int64(off))
	}
	return append(out, served.Tail...), err
}

// readFile reads a file as an engine does, without applying defaults.
func readFile(file []byte, hidden []uint32, s *schema.Schema, ids []schema.ColumnID) (out []*batch.Batch, err error) {
	fs := vfs.NewMem()
	if err := vfs.ReplaceFile(fs, "f", file); err != nil {
		return nil, err
	}
	f, err := rowset.OpenFile(fs, "f")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	var gone deletion.Vector
	for _, row := range hidden {
		gone.Set(row, 1)
	}
	o := rowset.ScanOptions{Mask: func(first int, selection []uint64) { gone.Mask(first, selection, 1) }}
	for _, id := range ids {
		c := s.Columns[s.PositionOf(id)]
		if at := f.Schema().PositionOf(id); at != f.Schema().Position(c.Name) {
			return nil, errors.New("the file has another name for column " + c.Name)
		}
		for field := range schema.Walk(c.Fields) {
			if own := f.Schema().ByID(field.ID); own != nil && own.Name != field.Name {
				return nil, errors.New("the file has another name for field " + field.Name)
			}
		}
		o.Columns = append(o.Columns, withoutDefaults(c))
	}
	scan, err := f.Scan(o)
	for err == nil {
		var b *rowset.ScanBatch
		if b, err = scan.Next(); err == nil {
			out = append(out, &b.Batch)
		}
	}
	if err != io.EOF {
		return nil, err
	}
	scan.Close()
	return out, nil
}

// checkParts compares the files of a replica as of some time with the model.
func (m *model) checkParts(r *modelReplica, h history) {
	if m.seed%3 != 0 || h.last == 0 || m.fault != nil {
		return
	}
	at, s := max(h.horizon, h.last-int64(r.applied%7)), r.newestSchema()
	m.checkPositions(r, at)
	parts, err := r.tablet.Parts(at)
	errs := []error{err}
	var batches []*batch.Batch
	for _, p := range parts {
		defer p.Close()
		if p.Rows() == 0 {
			continue
		}
		file, err := fileOf(&m.encoder, p, s)
		errs = append(errs, err)
		var hidden []uint32
		if since := p.HiddenSince(at); since != 0 {
			hidden, err = p.Hidden(since)
			errs = append(errs, err)
		}
		m.checkCuts(p, at, hidden)
		some, err := readFile(file, hidden, s, append([]schema.ColumnID{9, 1, 7}, extraIDs(h.schema)...))
		batches, errs = append(batches, some...), append(errs, err)
		m.checkNestedFile(file, hidden, s)
		m.checkRunElsewhere(p.ID, s, at, file, hidden)
	}
	got, _ := modelText(func() (b *batch.Batch, err error) {
		if len(batches) == 0 {
			return nil, io.EOF
		}
		b, batches = batches[0], batches[1:]
		return b, nil
	}, false)
	if want, err := m.visible(at, h.schema, nil), errors.Join(errs...); got != want || err != nil {
		m.failf("replica at %d, parts at %d: got %s %v, want %s", r.applied, at, got, err, want)
	}
}

// checkCuts checks that each hidden row is in exactly one of the sets between the cuts.
func (m *model) checkCuts(p *Part, at Timestamp, want []uint32) {
	var got []uint32
	cuts := p.HiddenCuts(at, 1)
	for i, cut := range cuts {
		rows, err := p.Hidden(cut)
		if i > 0 {
			rows, err = p.DeletedIn(cuts[i-1], cut)
		}
		if err != nil || !slices.IsSorted(rows) {
			m.failf("part %+v, cut %d: got %v: %v", p.ID, cut, rows, err)
		}
		got = append(got, rows...)
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		m.failf("part %+v at %d: the cuts %v hide %v, want %v", p.ID, at, cuts, got, want)
	}
}

// checkRunElsewhere checks that every replica serves the same file for a run, even after flushing
// it.
func (m *model) checkRunElsewhere(id PartID, s *schema.Schema, at Timestamp, file []byte, hidden []uint32) {
	for _, r := range m.replicas {
		if id.RowSet != 0 || r.tablet.LastTimestamp() < at || r.tablet.Horizon() > id.First || r.newestSchema().Version > s.Version {
			continue
		}
		p, err := r.tablet.Part(id)
		if err != nil {
			m.failf("run %+v: %w", id, err)
			return
		}
		again, err := fileOf(&m.encoder, p, s)
		if rows, _ := p.Hidden(at); err != nil || !bytes.Equal(again, file) || !slices.Equal(rows, hidden) {
			m.failf("run %+v: another replica has %d bytes and hides %v, want %d and %v: %v", id, len(again), rows, len(file), hidden, err)
		}
		p.Close()
	}
}

func (m *model) checkPositions(r *modelReplica, at Timestamp) {
	var then history
	for _, h := range m.at[:r.applied] {
		if h.last <= at {
			then = h
		}
	}
	for _, p := range r.tablet.Positions(at) {
		was := then.ledger[p.Source]
		if p.NothingFrom < was || p.LaterFrom == math.MaxInt64 && r.tablet.Ledger().Next(p.Source) != was {
			m.failf("positions at %d: got %+v, and the ledger stood at %d", at, p, was)
		}
	}
}

func TestPositionsAreExactAtEachGrain(t *testing.T) {
	var tablet Tablet
	tablet.mu.ledger = &offsets.Ledger{}
	const step, writes = 250_000, 4 * 3 * 3600 // each write covers ten offsets, with a row at the fourth
	for i := range int64(writes) {
		g := offsets.Segment{Range: offsets.Range{First: 10 * i, Next: 10*i + 10}}
		tablet.mu.progress.note(&batch.Parsed{Segments: []offsets.Segment{g}, Segment: []uint16{0}, Delta: []uint32{3}}, tablet.mu.ledger,
			(i+1)*step)
		tablet.mu.ledger.Advance(g)
	}
	for i := range int64(writes) {
		got, want := tablet.Positions(i * step)[0], Position{NothingFrom: 10 * i, LaterFrom: 10*i + 3}
		exact := i*step%Grain(time.Duration((writes-i)*step)*time.Microsecond).Microseconds() == 0
		if got.NothingFrom < want.NothingFrom || got.LaterFrom > want.LaterFrom || exact && got != want {
			t.Fatalf("after %d writes: got %+v, want %+v (exactly: %v)", i, got, want, exact)
		}
	}
	if n := len(tablet.mu.progress.steps[offsets.Source{}]); n > 130 {
		t.Errorf("got %d steps for three hours", n)
	}
}

// TestReplacedFilesStay follows a run and a DiskRowSet through a compaction and a tablet's sleep.
func TestReplacedFilesStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newCompactingGroup(t, ManagerOptions{})
		defer g.close()
		do := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		m, spec := g.managers[1], g.tablets[1].spec
		m.KeepFiles("t", time.Minute)
		g.write(1, 1, 5, 5)
		do(g.managers[0].Flush(t.Context(), 3))
		g.write(5, 6, 7, 7)
		g.write(2, 2, 7, 8)
		parts, err := g.tablets[0].Parts(0)
		do(err)
		files := map[PartID][]byte{}
		for _, p := range parts {
			files[p.ID], err = fileOf(&rowset.Encoder{}, p, spec.Schema)
			do(err)
			p.Close()
		}
		for range 7 {
			g.write(3, 3)
			do(g.managers[0].Flush(t.Context(), 3))
		}
		time.Sleep(10 * time.Second)
		g.equal(1)
		if _, err := g.tablets[2].Part(parts[0].ID); !errors.Is(err, ErrNoPart) {
			t.Errorf("a node that was not told to keep files: got %v", err)
		}
		do(m.CloseTablet(3))
		g.tablets[1], err = m.Open(spec)
		do(err)
		for id, want := range files {
			p, err := g.tablets[1].Part(id)
			do(err)
			if got, err := fileOf(&rowset.Encoder{}, p, spec.Schema); !bytes.Equal(got, want) {
				t.Errorf("part %+v has other bytes: %v", id, err)
			}
			p.Close()
		}
		for _, want := range []int{1 + 2*9, 1 + 2} {
			names, err := m.options.FS.List(m.dirOf(3))
			names = slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, manifest.DeletionsSuffix) })
			if len(names) != want {
				t.Errorf("got the files %v, want %d: %v", names, want, err)
			}
			time.Sleep(time.Minute)
		}
	})
}
