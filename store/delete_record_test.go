package store

import (
	"fmt"
	"slices"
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

// twoCellSchema is cellSchema with a column for the cell b:y.
func twoCellSchema() *schema.Schema {
	s := cellSchema()
	s.Columns = append(s.Columns, schema.Column{ID: 5, Name: "y", Type: schema.Type{Kind: schema.Int64}, Nullable: true, Cell: "b:y"})
	return s
}

// cellStep is a record that puts or deletes one cell of key 1, whose qualifier is 0 if it has one.
// Without a cell, it is a direct delete or an Erase of the row, neither of which has a version.
type cellStep struct {
	cell    string
	version int64
	deletes bool
	value   schema.Value // of a put
	erases  bool         // only for qualifierSchema
}

func (c cellStep) entry(s *schema.Schema, semantics batch.Semantics, offset int64, now Timestamp) []byte {
	if c.erases {
		key := schema.AppendKeyInt(schema.AppendKeyInt(nil, 1, 8), 0, 8)
		entry := Erase{Keys: [][]byte{key}, AsOf: now}.Entry()
		batch.SetSemantics(entry, semantics)
		return entry
	}

	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 1, Semantics: semantics}, Op: batch.Delete}
	version, cells := schema.Null, schema.Null
	if c.cell != "" {
		w.Op = batch.Merge
		w.Segments = []offsets.Segment{{Source: offsets.Source{Connector: "app"}, Range: offsets.Range{First: offset, Next: offset + 1}}}
		w.Segment, w.Delta = []uint16{0}, []uint32{0}

		version = schema.Value{Int: c.version}
		cells = batch.CellVersions{Cells: map[string]int64{c.cell: c.version}}.Value()
		if c.deletes {
			cells = batch.CellVersions{Deleted: map[string]int64{c.cell: c.version}}.Value()
		}
	}

	b := batch.NewBuilder(s.Columns, 1)
	for position, column := range s.Columns {
		k := &b.Columns[position]
		switch {
		case position == 0:
			k.AppendInt(1)
		case slices.Contains(s.Key, position):
			k.AppendInt(0)
		case column.IsVersion:
			k.AppendValue(version)
		case column.IsCellVersions:
			k.AppendValue(cells)
		case column.Cell == c.cell && !c.deletes:
			k.AppendValue(c.value)
		default:
			k.AppendValue(schema.Null)
			if w.Op == batch.Merge {
				k.KeepLast()
			}
		}
	}
	w.Refs, w.Batches = []batch.Ref{{}}, []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

// A marker has the versions of the cells that its own delete has removed. It says nothing about a row that
// another delete has removed, whether earlier or later.
func TestMarkerOfAnotherDeleteLetsNoLateRecordIn(t *testing.T) {
	put := func(cell string, version int64) cellStep {
		return cellStep{cell: cell, version: version, value: schema.Value{Int: 7}}
	}
	remove := func(cell string, version int64) cellStep {
		return cellStep{cell: cell, version: version, deletes: true}
	}
	familyDelete := func(version int64) cellStep { return remove(batch.AllQualifiers, version) }
	nullAt50 := cellStep{cell: "b:y", version: 50, value: schema.Null}
	var directDelete cellStep
	afterOldRow := func(deletes ...cellStep) []cellStep {
		return append([]cellStep{put("b:y", 5), directDelete, put("b:y", 50)}, deletes...)
	}

	plain, qualified := twoCellSchema(), qualifierSchema()
	const ignored, stored = "", "1=7 "

	for name, c := range map[string]struct {
		schema        *schema.Schema
		before        []cellStep // the late record, which has version 10
		third, fourth string
	}{
		"no marker":                {plain, []cellStep{put("a:x", 50), directDelete}, ignored, ignored},
		"an earlier marker":        {plain, []cellStep{remove("a:x", 2), put("a:x", 50), directDelete}, stored, ignored},
		"a later marker":           {plain, []cellStep{put("a:x", 50), directDelete, remove("a:x", 2)}, stored, ignored},
		"a marker of another cell": {plain, []cellStep{put("a:x", 50), directDelete, remove("b:y", 99)}, stored, ignored},
		"an older row":             {plain, []cellStep{remove("a:x", 2), put("a:x", 5), directDelete}, stored, stored},

		// A direct delete passes the row's family delete on to a marker, which does not cover the row.
		"a family delete":        {qualified, []cellStep{familyDelete(2), put("a:x", 50), directDelete}, stored, ignored},
		"two family deletes":     {qualified, []cellStep{familyDelete(2), put("a:x", 50), directDelete, familyDelete(3)}, stored, ignored},
		"that, and an erase":     {qualified, []cellStep{familyDelete(2), put("a:x", 50), {erases: true}}, stored, ignored},
		"that, and an older row": {qualified, []cellStep{familyDelete(2), put("a:x", 5), directDelete}, stored, stored},

		// The delete of one cell does not concern the others.
		"the row's own marker": {plain, []cellStep{put("b:y", 50), remove("b:y", 50)}, stored, stored},
		"its own, and later ones": {
			plain, []cellStep{put("b:y", 50), remove("b:y", 50), remove("c:*", 1), remove("d:*", 1)}, stored, stored,
		},

		// The same after a direct delete, which makes the tablet look at dead rows.
		"its own, and an old row's": {plain, afterOldRow(remove("b:y", 50)), stored, stored},
		"its own, of a null":        {plain, afterOldRow(nullAt50), stored, stored},
		"its own, among others":     {plain, afterOldRow(remove("b:y", 50), remove("c:*", 1), remove("d:*", 1)), stored, stored},
	} {
		for semantics, want := range map[batch.Semantics]string{batch.ThirdSemantics: c.third, batch.FourthSemantics: c.fourth} {
			for flushes := range 1 << len(c.before) { // each bit puts the result of one step into a file
				t.Run(fmt.Sprintf("%s/semantics %d/flushes %b", name, semantics, flushes), func(t *testing.T) {
					s := newSingleOf(t, vfs.NewMem(), c.schema)
					var records int64
					for i, step := range append(slices.Clip(c.before), put("a:x", 10)) {
						entry := step.entry(c.schema, semantics, records, s.LastTimestamp())
						if r := s.apply(entry, Timestamp(100*(i+1))); r.Outcome != Applied {
							t.Fatalf("step %d: got %+v", i, r)
						}
						if step.cell != "" {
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
