package ingest

// Detection of columns that never have a value, which suggests a misspelt path in the settings.

import (
	"sync"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Filled lists the columns that have had no value in any row since the connector started on this
// node. That is the symptom of a misspelt path in its settings.
type Filled struct {
	Rows  int64
	Empty []string
}

// emptyColumns finds such columns once per chunk, from the null counts of the column builders.
type emptyColumns struct {
	mu     sync.Mutex
	schema *schema.Schema // the newest schema seen
	rows   int64
	empty  []int // indexes of the columns without a value so far
}

func (f *emptyColumns) count(s *schema.Schema, rows *batch.Batch) {
	if rows.Rows == 0 {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.schema == nil || f.schema.Version < s.Version {
		f.schema, f.rows, f.empty = s, 0, f.empty[:0]
		for i := range s.Columns {
			f.empty = append(f.empty, i)
		}
	}
	if s.Version < f.schema.Version {
		return // a row of an older schema
	}
	f.rows += int64(rows.Rows)
	still := f.empty[:0]
	for _, i := range f.empty {
		if rows.Columns[i].Nulls == rows.Rows {
			still = append(still, i)
		}
	}
	f.empty = still
}

func (f *emptyColumns) snapshot() Filled {
	f.mu.Lock()
	defer f.mu.Unlock()
	out := Filled{Rows: f.rows}
	for _, i := range f.empty {
		out.Empty = append(out.Empty, f.schema.Columns[i].Name)
	}
	return out
}
