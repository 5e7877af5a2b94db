package store

import (
	"testing"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// writesOfOneKey writes key 1 once for each operation, with the values 1, 2 and so on.
func writesOfOneKey(expiry batch.Expiry, ops ...batch.Op) []byte {
	b := batch.NewBuilder(pairSchema().Columns, len(ops))
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 1}, Ops: ops, Expiry: expiry}
	for i := range ops {
		b.Columns[0].AppendInt(1)
		b.Columns[1].AppendInt(int64(i + 1))
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(i)})
	}
	w.Batches = []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

func TestRemnantsIncludeVersionsBeforeAnUnseenRow(t *testing.T) {
	const put, remove, putAgain = `{"cells":{"a:x":5}}`, `{"deleted":{"a:x":5}}`, `{"cells":{"a:x":6}}`
	never, beforeSecond := batch.Expiry{}, batch.Expiry{Column: 2, Bounds: []int64{0, 2}}
	for name, c := range map[string]struct {
		entry  []byte
		byCell bool
		want   Timestamp
	}{
		"only deleted":              {entry: writesOfOneKey(never, batch.Delete)},
		"replaced":                  {entry: writesOfOneKey(never, batch.Upsert, batch.Upsert)},
		"written and deleted":       {entry: writesOfOneKey(never, batch.Upsert, batch.Delete), want: 200},
		"written and restarted":     {entry: writesOfOneKey(beforeSecond, batch.Upsert, batch.Insert), want: 200},
		"cells only deleted":        {entry: cellEntry(remove), byCell: true},
		"cells written and deleted": {entry: cellEntry(put, remove), byCell: true, want: 200},
		"cells written again":       {entry: cellEntry(put, remove, putAgain), byCell: true, want: 200},
	} {
		t.Run(name, func(t *testing.T) {
			table, first := pairSchema(), pairs(batch.Upsert, 1, 0)
			if c.byCell {
				table, first = cellSchema(), cellEntry(`{"cells":{"a:x":1}}`)
			}
			s := newSingleOf(t, vfs.NewMem(), table)
			s.apply(first, 100)
			batch.Seal(c.entry, batch.Header{Kind: batch.KindWrite, SchemaVersion: 1, Semantics: batch.ThirdSemantics})
			if r := s.apply(c.entry, 200); r.Outcome != Applied {
				t.Fatalf("got %+v", r)
			}
			for _, where := range []string{"in memory", "in a file"} {
				if got := s.Remnants(); got.Horizon != c.want || len(got.Exempt.RowSets) > 0 {
					t.Errorf("%s: got %+v, want the remnants up to %d", where, got, c.want)
				}
				s.flush(0)
			}
		})
	}
}
