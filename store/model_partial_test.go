package store

import (
	"nyala/offsets"
	"nyala/store/batch"
)

// writerOf returns the version that wrote v's value in a column.
func (v version) writerOf(column int) version {
	if w, ok := v.kept[column]; ok {
		return w
	}
	return v
}

// keptOf returns the columns that r keeps from the version that it replaces.
func (r modelRow) keptOf(old version) map[int]version {
	kept := map[int]version{}
	for column := range 3 + extraMax {
		if r.keeps>>column&1 != 0 || (r.op == batch.Update || r.op == batch.Merge) && column >= 3+r.schema {
			kept[column] = old.writerOf(column)
		}
	}
	return kept
}

// truncate appends a truncation. Most are duplicates or would leave a gap.
func (m *model) truncate() {
	stamp, h := m.tick()
	source := offsets.Source{Connector: "a"}
	at := h.ledger[source]
	record := max(0, at+int64(m.rng.IntN(4))-2)
	switch {
	case h.closed:
		h.outcome = Closed
	case record > at:
		h.outcome = Hole
	case record < at:
		h.dropped = 1
	default:
		for _, v := range m.live {
			m.versions[v].deletion = h.last
		}
		clear(m.live)
		m.truncated = h.last
		h.ledger[source]++
	}
	entry := truncation(source, record)
	batch.SetSemantics(entry, m.semantics)
	batch.Stamp(entry, 0)
	m.append(entry, stamp, h)
}

func truncation(source offsets.Source, record int64) []byte {
	return batch.AppendWrite(nil, &batch.Write{
		Header: batch.Header{Kind: batch.KindWrite}, Op: batch.Truncate,
		Segments: []offsets.Segment{{Source: source, Range: offsets.Range{First: record, Next: record + 1}}},
	})
}
