package read

import (
	"fmt"
	"slices"
	"testing"

	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// A lookup by key reads only the tablet that has the row.
func TestKeyLookupReadsOneTablet(t *testing.T) {
	column := func(id schema.ColumnID, name string, kind schema.Kind) schema.Column {
		return schema.Column{ID: id, Name: name, Type: schema.Type{Kind: kind}}
	}
	s := &schema.Schema{
		Columns: []schema.Column{column(1, "value", schema.Int64), column(2, "tenant", schema.Int32), column(3, "name", schema.String),
			column(4, "id", schema.UUID), column(5, "at", schema.Timestamp)},
		Key: []int{1, 2, 3, 4}, Hash: []int{2, 1, 3}, Buckets: 7, Range: &schema.Range{Column: 4, Every: 100},
	}
	table := &catalog.Table{TableSpec: catalog.TableSpec{Name: "t", Schema: s}}
	for low := range 3 {
		p := catalog.Partition{Low: int64(low) * 100, High: int64(low)*100 + 100}
		for bucket := range s.Buckets {
			p.Tablets = append(p.Tablets, catalog.TabletID(10*low+bucket))
		}
		table.Partitions = append(table.Partitions, p)
	}
	chosen := func(conditions ...string) []catalog.TabletID {
		plan, err := query.Bind("t", s, query.Request{Where: conditions})
		if err != nil {
			t.Fatal(err)
		}
		return pruneTablets(table, plan, 0)
	}
	seen := map[catalog.TabletID]bool{}
	for i := range 50 {
		rows := batch.NewBuilder(s.Columns, 1)
		id := [16]byte{15: byte(i)}
		rows.Columns[0].AppendInt(0)
		rows.Columns[1].AppendInt(int64(-i))
		rows.Columns[2].AppendBytes(fmt.Append(nil, "n", i))
		rows.Columns[3].AppendFixed16(id)
		rows.Columns[4].AppendInt(150)
		view, hash := rows.View(), make([]uint64, 1)
		batch.HashRows(s, &view, 0, 1, hash)
		bucket := catalog.TabletID(schema.BucketOf(hash[0], s.Buckets))
		seen[bucket] = true
		key := []string{fmt.Sprintf("tenant = %d and name = 'n%d'", -i, i), fmt.Sprintf("id = '%s'",
			schema.AppendText(nil, s.Columns[3].Type, schema.Value{Bytes: id[:]}))}
		if got := chosen(key...); !slices.Equal(got, []catalog.TabletID{bucket, 10 + bucket, 20 + bucket}) {
			t.Errorf("row %d of bucket %d: tablets %v are read", i, bucket, got)
		}
		if got := chosen(append(key, "at = 150")...); !slices.Equal(got, []catalog.TabletID{10 + bucket}) {
			t.Errorf("row %d of bucket %d in the second range: tablets %v are read", i, bucket, got)
		}
		if got := chosen(key[0], "id > '00000000-0000-0000-0000-000000000000'", "at = 150"); len(got) != s.Buckets {
			t.Errorf("some rows of a range: tablets %v are read", got)
		}
	}
	if len(seen) != s.Buckets {
		t.Errorf("the rows are in %d buckets only", len(seen))
	}
}
