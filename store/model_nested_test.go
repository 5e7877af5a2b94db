package store

import (
	"bytes"
	"io"
	"slices"
	"strings"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/test/nested"
)

// Half of the models have a nested column of a random type, whose fields change. It is written and
// kept together with the column text, so a row's text identifies its cell.

const nestedID = 10

func (m *model) withNested(s *schema.Schema) *schema.Schema {
	c := nested.Column(m.rng, 3)
	c.Name = "nested"
	columns, _ := schema.Numbered([]schema.Column{c}, nestedID-1)
	out := *s
	out.Columns, out.Key, m.cells = append(columns, s.Columns...), []int{s.Key[0] + 1}, map[string][]schema.Value{}
	return &out
}

// cell is modelRow.cell for all columns.
func (m *model) cell(r modelRow, c schema.Column) schema.Value {
	v := r.cell(c)
	if c.ID != nestedID || v.Null {
		return v
	}
	cell := nested.Value(m.rng, &c)
	m.cells[string(v.Bytes)] = append(m.cells[string(v.Bytes)], cell)
	return cell
}

// checkCells checks a batch whose first columns are text and the nested column, as a reader of
// schema s sees it.
func (m *model) checkCells(b *batch.Batch, s *schema.Schema) {
	c := &s.Columns[0]
	for row := range b.Rows {
		text, got := b.Columns[0].Value(row), c.AppendJSON(nil, b.Columns[1].Value(row))
		written := m.cells[string(text.Bytes)]
		if text.Null {
			written = []schema.Value{schema.Null}
		}
		if !slices.ContainsFunc(written, func(v schema.Value) bool { return bytes.Equal(got, c.AppendJSON(nil, v)) && c.Fits(v.Bytes) }) {
			m.failf("%s of version %d, row %s: got %s, want one of %v", c.FullTypeText(), s.Version, text.Bytes, got, written)
		}
	}
}

// checkNested scans the nested column with the newest schema, and with an older one, which may fail
// instead.
func (m *model) checkNested(r *modelReplica) {
	if m.cells == nil {
		return
	}
	newest := r.newestSchema()
	for _, s := range []*schema.Schema{newest, m.schemas[m.rng.IntN(int(newest.Version))]} {
		scan, err := r.tablet.Scan(ScanOptions{Columns: []schema.ColumnID{9, nestedID}, Schema: s, Ordered: r.applied%2 == 0})
		for err == nil {
			var b *batch.Batch
			if b, err = scan.Next(); err == nil {
				m.checkCells(b, s)
			} else {
				scan.Close()
			}
		}
		if err != io.EOF && (s.Version == newest.Version || !strings.Contains(err.Error(), "during the read: retry")) {
			m.failf("scan of the nested column in version %d: %w", s.Version, err)
		}
	}
}

// checkNestedFile checks the nested column of a file that is served to engines.
func (m *model) checkNestedFile(file []byte, hidden []uint32, s *schema.Schema) {
	if m.cells == nil {
		return
	}
	batches, err := readFile(file, hidden, s, []schema.ColumnID{9, nestedID})
	if err != nil {
		m.failf("served file: %w", err)
	}
	for _, b := range batches {
		m.checkCells(b, s)
	}
}
