package store

import (
	"slices"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// A replayed dead letter keeps the row that was decided first, which may be older than the column.
func TestEveryWriteButACopyGetsTheTimeOfItsEntry(t *testing.T) {
	before := counterSchema()
	s := before.Next()
	s.Columns = append(s.Columns, schema.Column{ID: 6, Name: "written_at", Type: schema.Type{Kind: schema.Timestamp}, Nullable: true,
		Since: s.Version, IsWriteTime: true})
	const given = 77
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
		want := []int64{r.Timestamp}
		if c.keeps {
			want[0] = given
		}
		if err != nil || !slices.Equal(b.Columns[0].Int64s(), want) {
			t.Errorf("%+v: got %+v, %v, want %d", c, b, err, want)
		}
		in.Close()
	}
}
