package store

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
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

// cellStep is a write to key 1 of cellSchema. Without cells, it is a direct delete without a version.
// Otherwise it is a record, which puts the value 7 if it lists a cell.
type cellStep struct {
	version int64
	cells   string
}

func (c cellStep) entry(semantics batch.Semantics, offset int64) []byte {
	b := batch.NewBuilder(cellSchema().Columns, 1)
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 1, Semantics: semantics}, Op: batch.Delete}
	values := []schema.Value{{Int: 1}, schema.Null, schema.Null, schema.Null}
	if c.cells != "" {
		w.Op = batch.Merge
		w.Segments = []offsets.Segment{{Source: offsets.Source{Connector: "app"}, Range: offsets.Range{First: offset, Next: offset + 1}}}
		w.Segment, w.Delta = []uint16{0}, []uint32{0}
		values = []schema.Value{{Int: 1}, {Int: 7}, {Int: c.version}, {Bytes: []byte(c.cells)}}
	}
	for column, v := range values {
		b.Columns[column].AppendValue(v)
	}
	if !strings.Contains(c.cells, `"cells"`) && w.Op == batch.Merge {
		b.Columns[1].KeepLast()
	}
	w.Refs, w.Batches = []batch.Ref{{}}, []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

// A marker has the versions of the cells that its own delete has removed. It says nothing about a row that
// another delete has removed, whether earlier or later.
func TestMarkerOfAnotherDeleteLetsNoLateRecordIn(t *testing.T) {
	put := func(cell string, version int64) cellStep {
		return cellStep{version, fmt.Sprintf(`{"cells":{%q:%d}}`, cell, version)}
	}
	remove := func(cell string, version int64) cellStep {
		return cellStep{version, fmt.Sprintf(`{"deleted":{%q:%d}}`, cell, version)}
	}
	var directDelete cellStep
	const ignored, stored = "", "1=7 "

	for name, c := range map[string]struct {
		before        []cellStep // the late record, which has version 10
		third, fourth string
	}{
		"no marker":                {[]cellStep{put("a:x", 50), directDelete}, ignored, ignored},
		"an earlier marker":        {[]cellStep{remove("a:x", 2), put("a:x", 50), directDelete}, stored, ignored},
		"a later marker":           {[]cellStep{put("a:x", 50), directDelete, remove("a:x", 2)}, stored, ignored},
		"a marker of another cell": {[]cellStep{put("a:x", 50), directDelete, remove("b:y", 99)}, stored, ignored},
		"an older row":             {[]cellStep{remove("a:x", 2), put("a:x", 5), directDelete}, stored, stored},

		// The delete of one cell does not concern the others.
		"the row's own marker":      {[]cellStep{put("b:y", 50), remove("b:y", 50)}, stored, stored},
		"its own, and later ones":   {[]cellStep{put("b:y", 50), remove("b:y", 50), remove("c:*", 1), remove("d:*", 1)}, stored, stored},
		"its own, and an old row's": {[]cellStep{put("b:y", 5), directDelete, put("b:y", 50), remove("b:y", 50)}, stored, stored},
	} {
		for semantics, want := range map[batch.Semantics]string{batch.ThirdSemantics: c.third, batch.FourthSemantics: c.fourth} {
			for flushes := range 1 << len(c.before) { // each bit puts the result of one step into a file
				t.Run(fmt.Sprintf("%s/semantics %d/flushes %b", name, semantics, flushes), func(t *testing.T) {
					s := newSingleOf(t, vfs.NewMem(), cellSchema())
					var records int64
					for i, step := range append(slices.Clip(c.before), put("a:x", 10)) {
						if r := s.apply(step.entry(semantics, records), Timestamp(100*(i+1))); r.Outcome != Applied {
							t.Fatalf("step %d: got %+v", i, r)
						}
						if step != directDelete {
							records++
						}
						if flushes>>i&1 != 0 {
							s.flush(0)
						}
					}
					s.want(s.LastTimestamp(), want)
				})
			}
		}
	}
}
