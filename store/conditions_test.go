package store

import (
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// A log that is applied again must lead to the same rows, also where its comparison was wrong.
func TestConditionKeepsTheSemanticsOfItsEntry(t *testing.T) {
	s := &schema.Schema{Version: 1, Key: []int{0}, Hash: []int{0}, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}}, {ID: 2, Name: "doc", Type: schema.Type{Kind: schema.JSON}},
	}}
	entry := func(semantics batch.Semantics, op batch.Op, clauses ...batch.Clause) []byte {
		row := batch.NewBuilder(s.Columns, 1)
		row.Columns[0].AppendInt(1)
		row.Columns[1].AppendBytes([]byte("9"))
		header := batch.Header{Kind: batch.KindWrite, SchemaVersion: 1, Semantics: semantics}
		w := &batch.Write{Header: header, Op: op, Batches: []batch.Batch{row.View()}, Refs: []batch.Ref{{}}, Clauses: clauses}
		if clauses != nil { // they need an origin
			w.Segments = []offsets.Segment{{Source: offsets.Source{Connector: "app"}, Range: offsets.Range{Next: 1}}}
			w.Segment, w.Delta = []uint16{0}, []uint32{0}
		}
		return batch.AppendWrite(nil, w)
	}
	for semantics, want := range map[batch.Semantics]int{batch.SecondSemantics: 0, batch.ThirdSemantics: 1} {
		tablet := newSingleOf(t, vfs.NewMem(), s)
		tablet.apply(entry(semantics, batch.Upsert), 100)
		r := tablet.apply(entry(semantics, batch.Delete, batch.Clause{If: "doc > 100", Table: "t"}), 200)
		if got := int(tablet.mu.mem.Rows) - int(tablet.mu.mem.Deletions.Count()); got != want || r.Outcome == Malformed {
			t.Errorf("semantics %d: got %d rows and %s, want %d", semantics, got, r.Outcome, want)
		}
	}
}
