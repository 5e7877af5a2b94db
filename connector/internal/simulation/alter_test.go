package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/schema"
)

// In the seeds with online applies, every change of settings also alters columns. It drops a spare
// one before the key, which moves all others while rows of the old version are in flight. It gives
// the column level another default, so each row shows which version has decided it. The first
// changes also rename and widen that column, and make it nullable. They widen the remaining spare
// columns from decimals of 8 bytes to 16.

const spareColumns = 3

func (s *simulation) prepareAlters() {
	for i, t := range s.Config.Tables {
		if s.online && t.Name != ordersTable {
			columns := []configs.Column{{Name: "level0", Type: configs.Type{Kind: "int8"}, Default: int64(0)}}
			for k := range spareColumns {
				columns = append(columns, configs.Column{Name: fmt.Sprint("spare", k), Type: configs.Type{Kind: "decimal", Precision: 18},
					Default: int64(k)})
			}
			s.Config.Tables[i].Columns = append(clustertest.ColumnsFor(t, columns...), t.Columns...)
		}
	}
}

// alterNewest adds the alterations to the newest definition.
func (s *simulation) alterNewest() {
	s.alters++
	n := min(s.alters, spareColumns)
	for i, t := range s.newest.Tables {
		if t.QualifierColumns != nil || t.Name == ordersTable {
			continue
		}
		for _, c := range t.Columns[1 : 1+n] {
			t.DroppedColumns = append(t.DroppedColumns, c.Name)
		}
		level := configs.Column{Name: "level", RenamedFrom: "level0", Type: configs.Type{Kind: fmt.Sprint("int", 8<<n)}, Nullable: n > 1,
			Default: int64(s.alters), Bloom: s.alters%2 == 1}
		t.Columns, t.History = append(clustertest.ColumnsFor(t, level), t.Columns[1+n:]...), t.History+time.Duration(n)*time.Second
		for k := range spareColumns - n {
			t.Columns[1+k].Type.Precision = 38
		}
		widenAmount(t)
		s.newest.Tables[i] = t
	}
	for i, k := range s.newest.Connectors {
		if k.Table != ordersTable && k.Format != configs.FormatHBase {
			s.newest.Connectors[i].Fields = append(slices.Clip(k.Fields), configs.Field{Column: "level", Path: "level0"})
		}
	}
}

// isAltered reports whether a table must have the alterations. A backup may precede them.
func (s *simulation) isAltered(table string) bool {
	if !s.isRestored() {
		return s.alters > 0
	}
	return slices.ContainsFunc(s.Nodes["n1"].Definition.Now().Config.Tables, func(t configs.Table) bool {
		return t.Name == table && t.Columns[0].Name == "level"
	})
}

// levelColumn returns the current name of the column level, if the table has it.
func levelColumn(t *catalog.Table) []string {
	if name := t.Schema.Columns[0].Name; strings.HasPrefix(name, "level") {
		return []string{name}
	}
	return nil
}

// levelAs describes what is wrong with a row's level, given the schema that has decided it.
func levelAs(got int64, decided *schema.Schema) string {
	if want := decided.Columns[0].Default.Int; got != want {
		return fmt.Sprintf("column level is %d, want %d", got, want)
	}
	return ""
}
