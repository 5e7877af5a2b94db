package store

import (
	"fmt"
	"runtime"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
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

// Each entry has one row, and 2 of 352 columns. A scan must not add the other columns to all entries at once.
func TestOrderedScanOfEntriesThatOmitColumns(t *testing.T) {
	s, o := newSingleOf(t, vfs.NewMem(), sparseSchema()), ScanOptions{Ordered: true, Memory: 1 << 20}
	for key := range int64(1000) {
		s.apply(pairs(batch.Upsert, key, key), 0)
	}
	o.Schema = sparseSchema()
	o.Schema.Version++
	for id := range schema.ColumnID(50) {
		added := schema.Column{ID: 400 + id, Name: fmt.Sprint("d", id), Type: o.Schema.Columns[1].Type, Default: &schema.Value{Int: 7}}
		o.Schema.Columns = append(o.Schema.Columns, added)
	}
	for _, c := range o.Schema.Columns {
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
	if err != nil || b.Columns[1].Int(3) != 3 || b.Columns[200].Nulls != b.Rows || b.Columns[320].Int(3) != 7 {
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

func TestServedRunOfEntriesThatOmitColumns(t *testing.T) {
	s := newSingleOf(t, vfs.NewMem(), sparseSchema())
	for key := range int64(1000) {
		s.apply(pairs(batch.Upsert, key, key), 0)
	}
	parts, _ := s.Parts(0)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err := parts[0].Serve(new(rowset.Encoder), s.Schema())
	runtime.ReadMemStats(&after)
	if allocated := after.TotalAlloc - before.TotalAlloc; err != nil || allocated > 20<<20 {
		t.Errorf("got %v after allocating %d MiB, want at most 20", err, allocated>>20)
	}
}
