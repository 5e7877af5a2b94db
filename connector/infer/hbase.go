package infer

// Inference for the records of HBase's Kafka proxy: a row for each row key, and a column for each cell.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest/evolve"
	"nyala/internal/translate/hbase"
	"nyala/store/schema"
)

// hbaseDraft returns nil unless most values are such records.
func (in *inference) hbaseDraft() *draft {
	byTable, parsed := map[string][]hbase.Record{}, 0
	for i := range in.Records {
		if r, ok := hbase.Parse(in.Records[i].Value); ok {
			byTable[string(r.Table)], parsed = append(byTable[string(r.Table)], r), parsed+1
		}
	}
	if 2*parsed <= len(in.Records) {
		return nil
	}
	d := newDraft(in.Topic, &shape{format: configs.FormatHBase, why: "the values are cells from HBase's Kafka proxy"})
	tables := slices.Sorted(maps.Keys(byTable))
	d.hbaseTable = slices.MaxFunc(tables, func(a, b string) int { return cmp.Compare(len(byTable[a]), len(byTable[b])) })
	d.keyCertain = len(tables) == 1
	if !d.keyCertain {
		d.warnings = append(d.warnings, fmt.Sprintf("the topic has the HBase tables %s, and all but %s are skipped: "+
			"route each to a topic of its own", printable(strings.Join(tables, ", ")), printable(d.hbaseTable)))
	}
	key, cells := d.newColumn(stringType, "row_key"), map[string][][]byte{}
	d.version, d.cellVersions = d.newColumn(schema.Type{Kind: schema.Int64}, "version"), d.newColumn(jsonType, "cell_versions")
	d.version.why, d.cellVersions.why = "the highest timestamp of the row's cells", "the timestamp of each cell and each delete"
	for _, r := range byTable[d.hbaseTable] {
		if hbase.KindOf(r.Row) != schema.String {
			key.Type.Kind, key.why = schema.Binary, "some row keys are not text"
		}
		if !r.Delete {
			cells[r.Cell()] = append(cells[r.Cell()], r.Value)
		}
	}
	d.columns, d.key, d.keyWhy = []*column{key}, []*column{key}, "HBase's row key"
	for _, cell := range slices.Sorted(maps.Keys(cells)) {
		c := d.newColumn(schema.Type{Kind: kindOfCell(cells[cell])}, cell)
		c.Cell, d.columns = cell, append(d.columns, c)
		if c.Type.Width() > 1 {
			c.why = "a guess from the bytes: check it against the writer's Bytes.toBytes"
		}
	}
	if len(cells) > evolve.ColumnsMax {
		d.keyCertain = false
		d.warnings = append(d.warnings, fmt.Sprintf("the sample has %d qualifiers, which may be data: each needs a column, and evolve "+
			"adds at most %d more", len(cells), evolve.ColumnsMax))
		d.columns = d.columns[:1+evolve.ColumnsMax]
	}
	d.columns = append(d.columns, d.version, d.cellVersions)
	return d
}

// kindOfCell returns the type that takes all values of a cell. A number may look like text by chance,
// and zero looks the same in all types.
func kindOfCell(values [][]byte) schema.Kind {
	kinds, widths, floats := map[schema.Kind]bool{}, map[int]bool{}, 0
	for _, v := range slices.DeleteFunc(values, func(v []byte) bool { return len(v) == 0 }) {
		kind := hbase.KindOf(v)
		kinds[kind], widths[len(v)] = true, true
		if kind == schema.Float64 || kind == schema.Float32 {
			floats++
		} else if kind != schema.String && !hbase.IsZero(v) {
			floats--
		}
	}
	delete(kinds, schema.String)
	switch {
	case len(kinds) == 0:
		return schema.String
	case len(widths) > 1 || kinds[schema.Binary]:
		return schema.Binary
	case floats > 0:
		return slices.Max(slices.Collect(maps.Keys(kinds)))
	}
	return slices.Min(slices.Collect(maps.Keys(kinds))) // an integer before a float
}
