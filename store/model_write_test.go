package store

// The model's random writes, and their effect on its rows.

import (
	"bytes"
	"slices"

	"nyala/offsets"
	"nyala/store/batch"
)

type modelRow struct {
	key     string
	value   int64
	op      batch.Op
	segment uint16
	delta   uint32
	schema  int
	keeps   int // one bit for each column that keeps its old value

	versioned bool // a delete has value as its version
	isRecord  bool // it is from Kafka, under batch.ThirdSemantics
}

func (m *model) write() {
	stamp, h := m.tick()
	known, under := m.writer(&h)
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: known.Version, Semantics: m.semantics}}
	var rows []modelRow
	sources := []offsets.Source{{Connector: "a"}, {Connector: "a", Partition: 1}}
	m.rng.Shuffle(2, func(i, j int) { sources[i], sources[j] = sources[j], sources[i] })
	floors := []int64{}
	for i := range m.rng.IntN(3) { // without segments, rows have no source offsets
		at := h.ledger[sources[i]]
		first := max(0, at+int64(m.rng.IntN(8))-6)
		g := offsets.Segment{Source: sources[i], Range: offsets.Range{First: first, Next: first + int64(m.rng.IntN(7))}}
		if i == 1 && m.rng.IntN(6) == 0 { // a second segment of the same source, checked as if the first were applied
			before := w.Segments[0]
			at = max(floors[0], before.Next)
			g.Source, g.First = before.Source, before.First+int64(m.rng.IntN(5))
			g.Next = g.First + int64(m.rng.IntN(7))
		}
		if m.rng.IntN(20) == 0 {
			g.Start = g.First // a new owner starts here, so there is no gap
		}
		if g.First > max(at, g.Start) {
			h.outcome = Hole
		}
		w.Segments = append(w.Segments, g)
		floors = append(floors, at)
		for o := g.First; o < g.Next; o++ {
			if m.rng.IntN(4) > 0 {
				rows = append(rows, m.row(under, uint16(i), uint32(o-g.First)))
			}
		}
	}
	if len(w.Segments) == 0 {
		for range m.rng.IntN(4) {
			rows = append(rows, m.row(under, 0, 0))
		}
	}
	if m.rng.IntN(3) > 0 {
		slices.SortStableFunc(rows, func(a, b modelRow) int { return bytes.Compare([]byte(a.key), []byte(b.key)) })
	}
	if h.closed {
		h.outcome = Closed
	}
	if h.outcome == Applied {
		for _, r := range rows {
			if len(w.Segments) > 0 && w.Segments[r.segment].First+int64(r.delta) < floors[r.segment] {
				h.dropped++
				continue
			}
			r.isRecord = len(w.Segments) > 0 && m.semantics >= batch.ThirdSemantics
			m.truth(r, &h)
		}
		for _, g := range w.Segments {
			h.ledger[g.Source] = max(h.ledger[g.Source], g.Next)
		}
	}
	m.append(m.encode(w, rows), stamp, h)
}

func (m *model) row(under int, segment uint16, delta uint32) modelRow {
	m.values++
	op := []batch.Op{batch.Upsert, batch.Upsert, batch.Insert, batch.Delete, batch.Update}[m.rng.IntN(5)]
	keeps := m.rng.IntN(2) * m.rng.IntN(1<<(3+under)) &^ 1
	return m.withVersion(modelRow{keeps: keeps, key: string(rune('a' + m.rng.IntN(9))), value: m.values, op: op, segment: segment,
		delta: delta, schema: under})
}

// truth defines the semantics of each row operation.
func (m *model) truth(r modelRow, h *history) {
	old, alive := m.live[r.key]
	if m.markers != nil && !m.versionAdmits(r, h) {
		return
	}
	if r.op == batch.Insert && alive || (r.op == batch.Delete || r.op == batch.Update) && !alive {
		return
	}
	h.rows++
	if alive {
		m.versions[old].deletion = h.last
		delete(m.live, r.key)
	}
	if r.op != batch.Delete {
		m.live[r.key] = len(m.versions)
		m.versions = append(m.versions, version{key: r.key, value: r.value, schema: r.schema, insertTime: h.last})
		if alive {
			m.versions[len(m.versions)-1].kept = r.keptOf(m.versions[old])
		}
	}
}

func (m *model) encode(w *batch.Write, rows []modelRow) []byte {
	columns := m.schemas[w.Header.SchemaVersion-1].Columns
	b := batch.NewBuilder(columns, len(rows))
	for i, r := range rows {
		for k, c := range columns {
			b.Columns[k].AppendValue(m.cell(r, c))
			if r.keeps>>roleOf(c.ID)&1 != 0 {
				b.Columns[k].KeepLast()
			}
		}
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(i)})
		w.Segment, w.Delta, w.Ops = append(w.Segment, r.segment), append(w.Delta, r.delta), append(w.Ops, r.op)
	}
	w.Batches, w.Packs, w.Key = []batch.Batch{b.SparseView()}, true, m.schemas[w.Header.SchemaVersion-1].Key
	if len(rows) == 0 {
		w.Ops = nil
	} else if slices.Min(w.Ops) == slices.Max(w.Ops) {
		w.Op, w.Ops = w.Ops[0], nil
		w.OmitAbsent(m.schemas[w.Header.SchemaVersion-1])
	}
	return batch.AppendWrite(nil, w)
}
