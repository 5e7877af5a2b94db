package rebuild

// Counts and examples of the rows that stop a rebuild.

import (
	"context"
	"fmt"
	"strings"

	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

const (
	examplesMax = 3
	keyCells    = 1 << 18
)

// eachRow visits all rows of a table.
func (s *step) eachRow(ctx context.Context, of *read.Settled, visit func(b *batch.Batch, row int)) error {
	return s.scan(ctx, of, query.Request{}, func(b *batch.Batch) error {
		for row := range b.Rows {
			visit(b, row)
		}
		return nil
	})
}

// explainConversion returns the failure for rows that do not convert.
func (s *step) explainConversion(ctx context.Context, old *read.Settled) error {
	c, bad, examples := s.newConverter(), 0, ""
	err := s.eachRow(ctx, old, func(b *batch.Batch, row int) {
		c.rows.Reset()
		if err := c.append(b, row); err != nil {
			bad++
			if bad <= examplesMax {
				examples += fmt.Sprintf("\n  row %s: %v", keyText(s.old.Schema, b, row), err)
			}
		}
	})
	if err != nil {
		return err
	}
	return failure(fmt.Sprintf("%d of %d rows do not convert%s", bad, s.Pass.Rows, examples))
}

// explainCount returns the failure for a hidden table with the wrong number of rows.
//
// The keys do not fit in memory. So it counts both tables' rows by a hash of the new key, and then
// collects only the keys of a few cells in which the old table has more.
func (s *step) explainCount(ctx context.Context, old, hidden *read.Settled, rows int64) error {
	c, surplus := s.newConverter(), make([]int32, keyCells)
	var key []byte
	cellOf := func(b *batch.Batch, row int) uint64 {
		key = key[:0]
		for _, k := range s.hidden.Schema.Key {
			key = schema.AppendKeyValue(key, b.Columns[k].Type, b.Columns[k].Value(row))
		}
		return schema.HashBytes(key) % keyCells
	}
	eachConverted := func(visit func(b *batch.Batch, row int, cell uint64)) error {
		return s.eachRow(ctx, old, func(b *batch.Batch, row int) {
			c.rows.Reset()
			if c.append(b, row) == nil {
				visit(b, row, cellOf(new(c.rows.View()), 0))
			}
		})
	}
	if err := s.eachRow(ctx, hidden, func(b *batch.Batch, row int) { surplus[cellOf(b, row)]-- }); err != nil {
		return err
	}
	if err := eachConverted(func(_ *batch.Batch, _ int, cell uint64) { surplus[cell]++ }); err != nil {
		return err
	}
	open, first, examples := map[uint64]bool{}, map[string]string{}, ""
	err := eachConverted(func(b *batch.Batch, row int, cell uint64) {
		if surplus[cell] <= 0 || !open[cell] && len(open) == examplesMax {
			return
		}
		text := keyText(s.old.Schema, b, row)
		if other, seen := first[string(key)]; seen {
			examples += fmt.Sprintf("\n  rows %s and %s both become %s", other, text, keyText(s.hidden.Schema, new(c.rows.View()), 0))
			surplus[cell] = 0
		}
		open[cell], first[string(key)] = true, text
	})
	if err != nil {
		return err
	}
	if examples == "" {
		return failure(fmt.Sprintf("the copy has %d rows, want %d", rows, s.Pass.Rows))
	}
	return failure(fmt.Sprintf("%d of %d rows collide with another under the new primary key%s", s.Pass.Rows-rows, s.Pass.Rows, examples))
}

func keyText(s *schema.Schema, b *batch.Batch, row int) string {
	var parts []string
	for _, k := range s.Key {
		parts = append(parts, s.Columns[k].Name+"="+valueText(s.Columns[k].Type, b.Columns[k].Value(row)))
	}
	return "(" + strings.Join(parts, ", ") + ")"
}

func valueText(t schema.Type, v schema.Value) string {
	text := schema.AppendText(nil, t, v)
	if t.Layout() == schema.Bytes && !v.Null {
		return fmt.Sprintf("%.60q", text)
	}
	return string(text)
}
