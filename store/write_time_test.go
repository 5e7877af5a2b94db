package store

import (
	"slices"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// A replayed dead letter keeps the row that was decided first, which may be older than the column.
func TestEveryWriteButACopyGetsTheTimeOfItsEntry(t *testing.T) {
	before := counterSchema()
	s := before.Next()
	s.Columns = append(s.Columns, schema.Column{ID: 6, Name: "written_at", Type: schema.Type{Kind: schema.Timestamp}, Nullable: true,
		Since: s.Version, IsWriteTime: true})
	const given = 7777 // after the entry's own timestamp
	for _, c := range []struct {
		op        batch.Op
		connector string
		hasColumn bool
		keeps     bool
	}{
		{op: batch.Upsert, connector: "app"}, {op: batch.Merge, connector: "app"}, {op: batch.Upsert, connector: "app", hasColumn: true},
		{op: batch.Upsert, connector: offsets.WriterPrefix + "service", hasColumn: true},
		{op: batch.Upsert, connector: offsets.WriterPrefix, hasColumn: true, keeps: true},
	} {
		tablet, w := benchTablet(t, s), counterWrite(0, 1, 7)
		w.Op, w.Segments[0].Source.Connector, w.Header.Timestamp = c.op, c.connector, 1000
		if c.hasColumn {
			times := batch.NewBuilder(s.Columns[5:], 1)
			times.Columns[0].AppendInt(given)
			w.Batches[0].Columns, w.Header.SchemaVersion = append(w.Batches[0].Columns, times.Columns[0].View()), s.Version
		}
		r := applyNext(tablet, batch.AppendWrite(nil, w))
		in, err := tablet.Scan(ScanOptions{At: r.Timestamp, Schema: s, Columns: []schema.ColumnID{6}})
		if err != nil {
			t.Fatal(err)
		}
		b, err := in.Next()
		want := []int64{w.Header.Timestamp}
		if c.keeps {
			want[0] = given
		}
		if err != nil || r.Timestamp != want[0] || !slices.Equal(b.Columns[0].Int64s(), want) {
			t.Errorf("%+v: got %+v, %v, want %d", c, b, err, want)
		}
		in.Close()
	}
}

func TestScanByWriteTimeOpensOnlyNewerFiles(t *testing.T) {
	table := pairSchema()
	table.Columns[1].Type.Kind, table.Columns[1].IsWriteTime = schema.Timestamp, true
	s := newSingleOf(t, vfs.NewMem(), table)
	for key := range int64(3) {
		rows := batch.NewBuilder(table.Columns, 1)
		rows.Columns[0].AppendInt(key)
		rows.Columns[1].AppendInt(0)
		w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Batches: []batch.Batch{rows.View()}, Refs: []batch.Ref{{}}}
		s.apply(batch.AppendWrite(nil, w), 100*(key+1))
		s.flush(0)
	}
	for op, want := range map[rowset.Op]int{rowset.Greater: 1, rowset.GreaterEqual: 2, rowset.Less: 3} {
		in, err := s.Scan(ScanOptions{Where: []rowset.Predicate{{Column: 2, Op: op, Values: []schema.Value{{Int: 200}}}}})
		if err != nil {
			t.Fatal(err)
		}
		if len(in.disks) != want {
			t.Errorf("%s 200: got %d files, want %d", op, len(in.disks), want)
		}
		in.Close()
	}
}
