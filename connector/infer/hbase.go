package infer

// Inference for the records of HBase's Kafka proxy: a row for each row key, and a column for each cell.

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/evolve"
	"nyala/internal/ingest/translate/hbase"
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
	d.hbase.Table = slices.MaxFunc(tables, func(a, b string) int { return cmp.Compare(len(byTable[a]), len(byTable[b])) })
	d.keyCertain = len(tables) == 1
	if !d.keyCertain {
		d.warnings = append(d.warnings, fmt.Sprintf("the topic has the HBase tables %s, and all but %s are skipped: "+
			"route each to a topic of its own", printable(strings.Join(tables, ", ")), printable(d.hbase.Table)))
	}
	in.addHBaseColumns(d, byTable[d.hbase.Table])
	return d
}

func (in *inference) addHBaseColumns(d *draft, records []hbase.Record) {
	d.version, d.cellVersions = d.newColumn(schema.Type{Kind: schema.Int64}, "version"), d.newColumn(jsonType, "cell_versions")
	d.version.why, d.cellVersions.why = "the highest timestamp of the row's cells", "the timestamp of each cell and each delete"
	if slices.ContainsFunc(records, func(r hbase.Record) bool { return hbase.IsPhoenixEmptyCell(r.Cell()) && string(r.Value) == "x" }) {
		d.hbase.Encoding = hbase.Phoenix
		d.warnf("the rows have Phoenix's empty cell, so keys and cells are read as Phoenix writes them: " +
			"take the names and types from the table's DDL, and list its UNSIGNED cells in hbase.unsigned")
	} else if in.given != nil {
		d.hbase.Encoding = in.given.HBase.Encoding
	}
	in.addRowKey(d, records)
	puts, areData := d.chooseFamilies(slices.DeleteFunc(records, func(r hbase.Record) bool { return r.Delete }))
	if areData {
		d.addQualifier(puts)
	}
	cells := map[string][][]byte{}
	for _, r := range puts {
		if areData {
			r.Qualifier = nil
		}
		cells[r.Cell()] = append(cells[r.Cell()], r.Value)
	}
	if in.given == nil || in.given.TimestampUnit == configs.Milliseconds {
		d.typing.Units = []decode.Unit{decode.Milliseconds}
	}
	d.addCells(cells)
	d.columns = append(d.columns, d.version, d.cellVersions)
}

// addCells adds a column for each cell.
func (d *draft) addCells(values map[string][][]byte) {
	cells := slices.Sorted(maps.Keys(values))
	if len(cells) > evolve.ColumnsMax {
		d.warnf("the sample has %d qualifiers, and evolve adds at most %d more columns: if they are data, use hbase.qualifier",
			len(cells), evolve.ColumnsMax)
		d.keyCertain, cells = false, cells[:evolve.ColumnsMax]
	}
	var guessed, unknown []*column
	for _, cell := range cells {
		name, t := cell, schema.Type{Kind: d.kindOfCell(cell, values[cell])}
		if d.qualifiers != nil {
			name = "value"
		} else if d.hbase.Encoding == hbase.Phoenix && hbase.IsPhoenixEmptyCell(cell) {
			name, t.Kind = "row_exists", schema.Bool
		}
		c := d.newColumn(t, name)
		c.Cell, d.columns = cell, append(d.columns, c)
		if t.Kind == schema.Binary {
			unknown = append(unknown, c)
		} else if t.Width() > 1 {
			c.why, guessed = "a guess from the bytes", append(guessed, c)
		}
	}
	if guessed != nil {
		d.warnf("the types of %s are guesses from their bytes, and a wrong one changes the values: check them against the writer's code",
			listOf(guessed))
	}
	if unknown != nil {
		d.warnf("the columns %s keep their bytes, because the sample shows no type, or several: set the types that the writer uses",
			listOf(unknown))
	}
}

// kindOfCell returns the type that takes all values of a cell.
func (d *draft) kindOfCell(cell string, values [][]byte) schema.Kind {
	values = slices.DeleteFunc(values, func(v []byte) bool { return len(v) == 0 })
	kind, signBit := kindOfBytes(values), uint64(0)
	if d.hbase.Encoding == hbase.Phoenix {
		kind, signBit = kindOfPhoenix(values), 1<<63
	}
	notDocument := func(v []byte) bool { return v[0] != '{' && v[0] != '[' || !json.Valid(v) }
	if kind == schema.String && !slices.ContainsFunc(values, notDocument) {
		return schema.JSON
	}
	if kind != schema.Int64 {
		return kind
	}
	var numbers [][]byte
	for _, v := range values {
		numbers = append(numbers, strconv.AppendInt(nil, int64(binary.BigEndian.Uint64(v)^signBit), 10))
	}
	if _, qualifier, _ := strings.Cut(cell, ":"); d.typing.Choose(strings.ToLower(qualifier), numbers).NumericTime ||
		d.typing.Choose(qualifier, numbers).NumericTime {
		return schema.Timestamp
	}
	return kind
}

// kindOfPhoenix returns the one type of a fixed width that some values show, if all have that width.
func kindOfPhoenix(values [][]byte) schema.Kind {
	kinds, widths := map[schema.Kind]bool{}, map[int]bool{}
	for _, v := range values {
		kinds[hbase.PhoenixKindOf(v)], widths[len(v)] = true, true
	}
	if len(kinds) > 1 && len(widths) == 1 {
		delete(kinds, schema.String)
		delete(kinds, schema.Binary)
	}
	if len(kinds) != 1 {
		return schema.Binary
	}
	return slices.Collect(maps.Keys(kinds))[0]
}

// kindOfBytes is for the values of Bytes.toBytes. A number may look like text by chance, and zero
// looks the same in all types.
func kindOfBytes(values [][]byte) schema.Kind {
	kinds, widths, floats := map[schema.Kind]bool{}, map[int]bool{}, 0
	for _, v := range values {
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
	case !slices.ContainsFunc(values, func(v []byte) bool { return !hbase.IsZero(v) }):
		return schema.Binary
	case len(kinds) == 0:
		return schema.String
	case len(widths) > 1 || kinds[schema.Binary]:
		return schema.Binary
	case floats > 0:
		return slices.Max(slices.Collect(maps.Keys(kinds)))
	}
	return slices.Min(slices.Collect(maps.Keys(kinds))) // an integer before a float
}

func (d *draft) hbaseSettings(p *page) {
	p.line("    hbase:\n      table: "+configs.Written(d.hbase.Table), "the records of other tables are skipped")
	if d.hbase.Encoding != "" {
		p.line("      encoding: "+d.hbase.Encoding, "")
	}
	list := func(key string, parts []configs.KeyPart) {
		if parts != nil {
			p.line("      "+key+":", "")
		}
		for _, part := range parts {
			p.line("        - "+part.String(), "")
		}
	}
	list("row_key", d.hbase.RowKey)
	list("qualifier", d.hbase.Qualifier)
}

// fitHBase rejects a table that the given connector would misread.
func (in *inference) fitHBase(d *draft) error {
	switch given := in.given.HBase; {
	case given.RowKey != nil || given.Qualifier != nil:
		return errors.New("the types of its key's parts would be guesses")
	case given.Encoding != d.hbase.Encoding:
		return errors.New("it needs hbase.encoding: phoenix")
	}
	return nil
}
