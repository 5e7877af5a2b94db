package ingest

// Building entries: pieces of chunks, sorted by key, with the segments of their sources.

import (
	"math"
	"slices"

	"nyala/offsets"
	"nyala/store/batch"
)

// entryBuilder builds entries from pieces. It reuses its scratch memory.
type entryBuilder struct {
	keys    batch.Keys
	sorter  batch.Sorter
	order   []uint32
	all     []rowOrigin    // in order of arrival
	bounds  []int64        // likewise, if the entry has an Expiry
	owners  []*owner       // per segment
	columns []batch.Column // the pieces' columns
	write   batch.Write
}

// rowOrigin is a row's metadata in an entry.
type rowOrigin struct {
	segment uint16
	delta   uint32
	op      batch.Op
}

// build builds an entry from pieces, which must have the same schema. Rows are sorted by primary
// key. Equal keys stay in arrival order, which is offset order within a source, so the last one is
// the newest.
//
// A segment starts where its lane's last acknowledged segment ended, and ends with the last piece's
// chunk, even though it spans rows of other tablets. build does not modify the pieces, so the same
// pieces yield the same entry.
func (b *entryBuilder) build(pieces []piece) ([]byte, []offsets.Segment) {
	w := &b.write
	schema := pieces[0].chunk.schema
	w.Reset(batch.Header{Kind: batch.KindWrite, SchemaVersion: schema.Version}, pieces[0].chunk.noted)
	w.Packs = pieces[0].chunk.packs
	w.Key = schema.Key
	b.keys.Begin(schema)
	w.Expiry.Column = pieces[0].chunk.expiryColumn
	b.all = b.all[:0]
	b.bounds = b.bounds[:0]
	b.owners = b.owners[:0]
	columns := len(schema.Columns)
	b.columns = slices.Grow(b.columns[:0], len(pieces)*columns)[:len(pieces)*columns]
	mixed := false
	for i := range pieces {
		o := pieces[i].origin(b.columns[i*columns : i*columns : (i+1)*columns])
		if differs := b.add(&pieces[i], &o); differs {
			mixed = true
		}
	}
	op := batch.Op(0)
	if len(b.all) > 0 {
		op = b.all[0].op
	}
	b.sort(op, mixed)
	return pieces[0].chunk.encode(w), w.Segments
}

// add adds the rows of a piece, which are in o. mixed reports whether their operations differ from
// earlier ones.
func (b *entryBuilder) add(p *piece, o *origin) (mixed bool) {
	w := &b.write
	segment := b.segment(p)
	row := rowOrigin{op: o.op}
	first := int64(0)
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
	if o.bounds != nil {
		b.bounds = append(b.bounds, o.bounds[:p.rows]...)
	} else if w.Expiry.Column != 0 {
		b.bounds = append(b.bounds, slices.Repeat([]int64{batch.NothingExpired}, p.rows)...)
	}
	b.keys.Append(&o.view, 0, p.rows)
	return mixed
}

// forget drops the references to the chunks and owners of the last entry.
func (b *entryBuilder) forget() {
	clear(b.write.Batches)
	batch.Forget(b.columns)
	clear(b.owners)
	clear(b.write.Segments)
}

// segment creates or extends the piece's segment, and returns its index.
func (b *entryBuilder) segment(p *piece) int {
	if p.lane == nil && !p.chunk.noted {
		return 0
	}
	w := &b.write
	o := p.chunk.ownerOf()
	if i := slices.Index(b.owners, o); i >= 0 {
		w.Segments[i].Next = max(w.Segments[i].Next, p.chunk.span.Next) // the dead letter of an overflow follows later ones
		return i
	}
	b.owners = append(b.owners, o)
	g := offsets.Segment{Source: o.ledgerSource(), Settings: p.chunk.settingsVersion, Range: p.chunk.span}
	if p.lane != nil {
		g.Start, g.First = o.start, p.lane.next
	}
	w.Segments = append(w.Segments, g)
	return len(w.Segments) - 1
}

// sort assigns each row its position in key order.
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
		if w.Expiry.Column != 0 {
			w.Expiry.Bounds = append(w.Expiry.Bounds, b.bounds[i])
		}
		if mixed {
			w.Ops = append(w.Ops, o.op)
		}
	}
}

// deltaMax is the maximum distance of a row from the start of its segment.
const deltaMax = math.MaxUint32

// distant reports whether a piece is too far past the end of its lane for one segment. That happens
// after an offset jump, or if a tablet received no row of a source for four billion offsets. Such a
// piece is the first of its entry, so advancing the lane to it skips no other piece.
func (p *piece) distant() bool {
	return p.lane != nil && !p.chunk.truncates && p.chunk.span.Next-p.lane.next > deltaMax
}

// checkChains restarts each owner whose pieces would leave a hole in its lane.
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

// buildAdvance builds an entry without rows that advances p's lane to its chunk's first record.
func (b *entryBuilder) buildAdvance(p *piece) ([]byte, []offsets.Segment) {
	b.owners = append(b.owners[:0], p.lane.owner)
	b.write = batch.Write{
		Header:  batch.Header{Kind: batch.KindWrite, SchemaVersion: p.chunk.schema.Version},
		Batches: []batch.Batch{p.origin(nil).view},
		Segments: []offsets.Segment{{
			Source: p.lane.owner.ledgerSource(), Start: p.lane.owner.start, Settings: p.chunk.settingsVersion,
			Range: offsets.Range{First: p.lane.next, Next: p.chunk.first},
		}},
	}
	return batch.AppendWrite(nil, &b.write), b.write.Segments
}
