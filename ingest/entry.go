package ingest

// Entries: pieces of chunks, sorted by key, with the segments of their sources.

import (
	"math"
	"slices"

	"nyala/offsets"
	"nyala/store/batch"
)

// entryBuilder makes entries of pieces. It keeps its scratch memory.
type entryBuilder struct {
	keys    batch.Keys
	sorter  batch.Sorter
	order   []uint32
	all     []rowOrigin    // in order of arrival
	owners  []*owner       // per segment
	columns []batch.Column // of the pieces
	write   batch.Write
}

// rowOrigin is what an entry says of a row besides its values.
type rowOrigin struct {
	segment uint16
	delta   uint32
	op      batch.Op
}

// build makes the entry of pieces, which have one schema. Rows are in the order of their primary
// keys. Equal keys are in the order of arrival, which is offset order within a source, so the last
// one is the newest.
//
// A segment begins where the last acknowledged one of its lane ended, and ends with the last
// piece's chunk, although rows of other tablets lie between. The pieces are not changed: the same
// pieces make the same entry again.
func (b *entryBuilder) build(pieces []piece) ([]byte, []offsets.Segment) {
	w := &b.write
	schema := pieces[0].chunk.schema
	w.Reset(batch.Header{Kind: batch.KindWrite, SchemaVersion: schema.Version}, pieces[0].chunk.noted)
	b.keys.Begin(schema)
	b.all, b.owners = b.all[:0], b.owners[:0]
	columns := len(schema.Columns)
	b.columns = slices.Grow(b.columns[:0], len(pieces)*columns)[:len(pieces)*columns]
	mixed := false
	for i := range pieces {
		o := pieces[i].origin(b.columns[i*columns : i*columns : (i+1)*columns])
		mixed = b.add(&pieces[i], &o) || mixed
	}
	op := batch.Op(0)
	if len(b.all) > 0 {
		op = b.all[0].op
	}
	b.sort(op, mixed)
	return batch.AppendWrite(nil, w), w.Segments
}

// add takes up the rows of a piece, which are in o. mixed says that their operations differ from
// those before.
func (b *entryBuilder) add(p *piece, o *origin) (mixed bool) {
	w, segment := &b.write, b.segment(p)
	row, first := rowOrigin{op: o.op}, int64(0)
	if p.lane != nil {
		row.segment, first = uint16(segment), w.Segments[segment].First
	}
	at := uint32(len(w.Batches))
	w.Batches = append(w.Batches, o.view)
	for r := range uint32(p.rows) {
		if o.ops != nil {
			row.op = o.ops[r]
		}
		if p.lane != nil {
			row.delta = uint32(o.offsets[r] - first)
		}
		w.Refs = append(w.Refs, batch.Ref{Batch: at, Row: r})
		b.all = append(b.all, row)
		mixed = mixed || row.op != b.all[0].op
	}
	b.keys.Append(&o.view, 0, p.rows)
	return mixed
}

// forget drops the references to the chunks and owners of the last entry.
func (b *entryBuilder) forget() {
	clear(b.write.Batches)
	clear(b.columns)
	clear(b.owners)
	clear(b.write.Segments)
}

// segment is the position of the piece's segment, which is made or extended here.
func (b *entryBuilder) segment(p *piece) int {
	if p.lane == nil && !p.chunk.noted {
		return 0
	}
	w, o := &b.write, p.chunk.ownerOf()
	if i := slices.Index(b.owners, o); i >= 0 {
		w.Segments[i].Next = p.chunk.span.Next
		return i
	}
	b.owners = append(b.owners, o)
	g := offsets.Segment{Source: o.source, Settings: p.chunk.settingsVersion, Range: p.chunk.span}
	if p.lane != nil {
		g.Start, g.First = o.start, p.lane.next
	}
	w.Segments = append(w.Segments, g)
	return len(w.Segments) - 1
}

// sort gives the rows their places in key order.
func (b *entryBuilder) sort(op batch.Op, mixed bool) {
	w := &b.write
	b.order = b.sorter.Sort(&b.keys, b.order)
	w.Op = op
	if mixed {
		w.Ops = make([]batch.Op, 0, len(b.order))
	}
	w.Places = slices.Grow(w.Places, len(b.order))[:len(b.order)]
	for place, i := range b.order {
		o := &b.all[i]
		w.Places[i] = uint32(place)
		if len(w.Segments) > 0 && !w.Noted {
			w.Segment = append(w.Segment, o.segment)
			w.Delta = append(w.Delta, o.delta)
		}
		if mixed {
			w.Ops = append(w.Ops, o.op)
		}
	}
}

// deltaMax is the farthest that a row may lie behind its segment's beginning.
const deltaMax = math.MaxUint32

// distant reports whether a piece lies too far after the end of its lane for one segment. That
// happens after an offset jump, or if a tablet had no row of a source for four billion offsets.
// Such a piece is the first of its entry, so the lane moves up to it past no other piece.
func (p *piece) distant() bool {
	return p.lane != nil && !p.chunk.truncates && p.chunk.span.Next-p.lane.next > deltaMax
}

// checkChains restarts each owner whose pieces do not continue its lane without a hole.
func checkChains(pieces []piece) {
	for i := range pieces {
		if l := pieces[i].lane; l != nil {
			l.checked = l.next
		}
	}
	for i := range pieces {
		if p := &pieces[i]; p.lane != nil && p.lane.owner.follows(p.after, p.lane.checked) {
			p.lane.checked = p.chunk.span.Next
		}
	}
}

// buildAdvance makes an entry without rows that moves p's lane up to its chunk's first record.
func (b *entryBuilder) buildAdvance(p *piece) ([]byte, []offsets.Segment) {
	b.owners = append(b.owners[:0], p.lane.owner)
	b.write = batch.Write{
		Header:  batch.Header{Kind: batch.KindWrite, SchemaVersion: p.chunk.schema.Version},
		Batches: []batch.Batch{p.origin(nil).view},
		Segments: []offsets.Segment{{
			Source: p.lane.owner.source, Start: p.lane.owner.start, Settings: p.chunk.settingsVersion,
			Range: offsets.Range{First: p.lane.next, Next: p.chunk.first},
		}},
	}
	return batch.AppendWrite(nil, &b.write), b.write.Segments
}
