package simulation

import (
	"fmt"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/read"
	"nyala/store/batch"
	"nyala/store/schema"
)

// columnsOf returns how many of the columns a settings version knows.
func columnsOf(t *catalog.Table, d catalog.SettingsVersion) int {
	return appendedIn(t.SchemaAt(d.Schema))
}

func appendedIn(s *schema.Schema) (n int) {
	for n < len(clustertest.AppendedColumns) && s.Position(clustertest.AppendedColumns[n].Name) >= 0 {
		n++
	}
	return n
}

// checkColumns reads the appended columns, at a timestamp or now, and checks each row against its
// record's settings version. Columns that the version does not know must be empty, even if they
// were added before the read.
func (s *simulation) checkColumns(id, table string, at int64, limit time.Duration) error {
	view := s.Nodes[id].Catalog.Snapshot()
	t, ok := view.Table(table)
	if !ok {
		return fmt.Errorf("%s is not there", table)
	}
	came := appendedIn(t.Schema)
	if came == 0 && levelColumn(t) == nil {
		return nil
	}
	columns := []string{"id", "kafka_partition", "kafka_offset"}
	for _, c := range clustertest.AppendedColumns[:came] {
		columns = append(columns, c.Name)
	}
	stream, _, err := s.ReadAt(id, table, at, append(columns, levelColumn(t)...), limit)
	if err != nil {
		return err
	}
	defer stream.Close()
	if view, err = s.newestView(id); err != nil {
		return err
	}
	schemas := map[uint32]*schema.Schema{} // by version, because SchemaAt is too slow for each row
	return read.Each(stream, func(b *batch.Batch) error {
		for i := range b.Rows {
			if err := s.checkAppended(view, table, b, i, schemas); err != nil {
				return err
			}
		}
		return nil
	})
}

// newestView returns a node's catalog, unless another node knows a newer settings version. Rows may
// have been decoded with a version that has not reached this node, which reads them remotely.
func (s *simulation) newestView(id string) (*catalog.Snapshot, error) {
	view := s.Nodes[id].Catalog.Snapshot()
	for _, st := range s.streams {
		c, _ := view.Connector(st.connector)
		for other, n := range s.Nodes {
			if k, ok := n.Catalog.Snapshot().Connector(st.connector); ok && (c == nil || k.InForce().Version > c.InForce().Version) {
				return nil, fmt.Errorf("%s: the catalog of %s is behind that of %s", st.connector, id, other)
			}
		}
	}
	return view, nil
}

func (s *simulation) checkAppended(view *catalog.Snapshot, table string, b *batch.Batch, row int, schemas map[uint32]*schema.Schema) error {
	key, at := b.Columns[0].Int(row), place{int32(b.Columns[1].Int(row)), b.Columns[2].Int(row)}
	i := slices.IndexFunc(s.streams, func(st *stream) bool { return st.table == table && st.owns(key) })
	if i < 0 {
		return &wrongRows{fmt.Sprintf("%s: key %d is of no stream", table, key)}
	}
	st := s.streams[i]
	t, _ := view.Table(table)
	c, ok := view.Connector(st.connector)
	if !ok {
		return fmt.Errorf("connector %s is not there", st.connector)
	}
	d := decisionAt(c, s.source(st, at.partition), at.offset)
	decidedBy := func(d catalog.SettingsVersion) string {
		if schemas[d.Schema] == nil {
			schemas[d.Schema] = t.SchemaAt(d.Schema)
		}
		known := appendedIn(schemas[d.Schema])
		if levelColumn(t) == nil {
			return appendedAs(b, row, key, at, known)
		}
		last := len(b.Columns) - 1
		return levelAs(b.Columns[last].Int(row), schemas[d.Schema]) +
			appendedAs(&batch.Batch{Columns: b.Columns[:last]}, row, key, at, known)
	}
	if st.isOdd(key) { // it may have been replayed
		for _, later := range retaken(c, t, d, key) {
			if decidedBy(later) == "" {
				return nil
			}
		}
	}
	if wrong := decidedBy(d); wrong != "" {
		return &wrongRows{fmt.Sprintf("%s: key %d from %v: %s, under decision %d of %+v", table, key, at, wrong, d.Version, c.Versions)}
	}
	return nil
}

// appendedAs describes what is wrong with a row, given that its settings version knows the given
// number of columns.
func appendedAs(b *batch.Batch, row int, key int64, at place, known int) string {
	odd := key&oddKeys != 0
	for n := range b.Columns[3:] {
		col := &b.Columns[3+n]
		want := "null"
		switch {
		case n == 0 && known > 0 && odd:
			want = fmt.Sprint(key)
		case n == 1 && known > 1 && odd:
			want = fmt.Sprint(-key)
		case n == 1:
			want = "7"
		case n == 2 && known > 2:
			want = fmt.Sprint(at.offset)
		}
		got := "null"
		if !col.IsNull(row) {
			got = fmt.Sprint(col.Int(row))
		}
		if got != want {
			return fmt.Sprintf("column %s is %s, want %s", clustertest.AppendedColumns[n].Name, got, want)
		}
	}
	return ""
}
