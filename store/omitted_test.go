package store

import (
	"fmt"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

func sparseSchema() *schema.Schema {
	s := pairSchema()
	for id := range schema.ColumnID(300) {
		s.Columns = append(s.Columns, schema.Column{ID: 3 + id, Name: fmt.Sprint("c", id), Type: s.Columns[1].Type, Nullable: true})
	}
	return s
}

// Each entry has one row, and 2 of 302 columns. A scan must not add the other columns to all entries at once.
func TestOrderedScanOfEntriesThatOmitColumns(t *testing.T) {
	s, o := newSingleOf(t, vfs.NewMem(), sparseSchema()), ScanOptions{Ordered: true, Memory: 1 << 20}
	for key := range int64(1000) {
		s.apply(pairs(batch.Upsert, key, key), 0)
	}
	for _, c := range s.Schema().Columns {
		o.Columns = append(o.Columns, c.ID)
	}
	var heap heapWatcher
	before := heap.measure()
	scan, err := s.Scan(o)
	if err != nil {
		t.Fatal(err)
	}
	defer scan.Close()
	b, err := scan.Next()
	if err != nil || b.Columns[1].Int(3) != 3 || b.Columns[200].Nulls != b.Rows {
		t.Fatalf("got other rows, or %v", err)
	}
	if grown := heap.measure() - before; grown > o.Memory || b.MemoryBytes() > o.Memory {
		t.Errorf("the scan holds %d bytes, and returns %d, want at most %d", grown, b.MemoryBytes(), o.Memory)
	}
}

func TestEntryOmitsOnlyColumnsThatReadAsNull(t *testing.T) {
	for name, change := range map[string]func(*schema.Column){
		"required":       func(c *schema.Column) { c.Nullable = false },
		"with a default": func(c *schema.Column) { c.Default = &schema.Value{Int: 1} },
	} {
		table := sparseSchema()
		change(&table.Columns[100])
		if r := newSingleOf(t, vfs.NewMem(), table).apply(pairs(batch.Upsert, 1, 1), 0); r.Outcome != Malformed {
			t.Errorf("an entry without a column that is %s is %s", name, r.Outcome)
		}
	}
}
