package load

// The columns that an upsert of a file would clear.

import (
	"io"
	"slices"

	"nyala/connector/api"
	"nyala/connector/rowfile"
	"nyala/ingest/decode/json"
)

// ClearedColumns returns the columns that a file lacks, and that its load would therefore reset in stored rows.
// It omits counters, which an upsert overwrites in any case. If the file cannot be read, Load says why.
func (l *Loader) ClearedColumns(file *io.SectionReader) []string {
	if l.Op != "upsert" || l.Detail.CellVersions != "" { // with cell versions, a row keeps the cells that a write lacks
		return nil
	}
	in, err := rowfile.Open(io.NewSectionReader(file, 0, file.Size()), l.File)
	if err != nil {
		return nil
	}
	var lacked []string
	for i, c := range l.Detail.Schema.Columns {
		if l.canClear(c) && !slices.Contains(in.Columns, i) {
			lacked = append(lacked, c.Name)
		}
	}

	// JSON has no header, and a row may omit its nulls. So a file lacks a column only if all of its rows do.
	for in.Format == rowfile.NDJSON && len(lacked) > 0 {
		row, err := in.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			return nil
		}
		for name := range json.Members(row.Object) {
			lacked = slices.DeleteFunc(lacked, func(column string) bool { return column == string(name) })
		}
	}
	return lacked
}

// canClear is false for the columns that Nyala fills, and for those without which a file is rejected.
func (l *Loader) canClear(c api.ExportColumn) bool {
	isRequired := c.Name == l.Detail.VersionColumn || slices.Contains(l.Detail.Schema.PrimaryKey, c.Name)
	return !isRequired && c.From == "" && c.Set == "" && c.Merge == ""
}
