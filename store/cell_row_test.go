package store

import (
	"encoding/json"
	"maps"
	"math/rand/v2"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Some of the names need escapes. The last four have no column.
var cellNames = []string{"a:x", "b:y", `a:\x80`, "a:é", "b:<", "a:other", "a:*", "b:*", "*"}

// drawCellRow appends a random row of key 1, and returns its operation.
func drawCellRow(rng *rand.Rand, s *schema.Schema, b *batch.Builder, version int64) batch.Op {
	given := batch.CellVersions{Cells: map[string]int64{}, Deleted: map[string]int64{}}
	for range rng.IntN(3) {
		given.Cells[cellNames[rng.IntN(6)]] = version - rng.Int64N(4)
	}
	if rng.IntN(3) == 0 {
		given.Deleted[cellNames[rng.IntN(len(cellNames))]] = version - rng.Int64N(6)
	}
	for i, c := range s.Columns {
		k := &b.Columns[i]
		switch {
		case c.Cell == "":
			k.AppendValue(map[int]schema.Value{0: {Int: 1}, 2: {Int: version}, 3: given.Value()}[i])
		case rng.IntN(4) == 0:
			k.AppendInt(rng.Int64())
		default:
			k.AppendNull()
			if rng.IntN(8) > 0 {
				k.KeepLast()
			}
		}
	}
	return []batch.Op{batch.Merge, batch.Merge, batch.Merge, batch.Merge, batch.Upsert, batch.Delete}[rng.IntN(6)]
}

// Apply decodes only some of a row's cells. The model has all of them, and uses encoding/json.
func TestUntouchedCellsChangeNothing(t *testing.T) {
	table, rng := cellSchema(), rand.New(rand.NewPCG(3, 4))
	for i, name := range cellNames[1:5] {
		table.Columns = append(table.Columns,
			schema.Column{ID: schema.ColumnID(5 + i), Name: name, Cell: name, Type: schema.Type{Kind: schema.Int64}, Nullable: true})
	}
	s, columns, values := newSingleOf(t, vfs.NewMem(), table), newCellColumns(table).columns, map[string]schema.Value{}
	model, _ := batch.ParseCellVersions(schema.Null)
	for step := range int64(2000) {
		b := batch.NewBuilder(table.Columns, 3)
		w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 1, Semantics: batch.Semantics(step / 1000)}}
		maps.DeleteFunc(model.Cells, func(name string, _ int64) bool { return step >= 1000 && columns[name] == 0 })
		for i := range 1 + rng.IntN(3) {
			version := step/2 - rng.Int64N(8)
			op := drawCellRow(rng, table, b, version)
			w.Ops, w.Refs, w.Batches = append(w.Ops, op), append(w.Refs, batch.Ref{Row: uint32(i)}), []batch.Batch{b.View()}
			model.Apply(batch.CellWrite(table, &w.Batches[0], i, op, version), func(name string) bool {
				values[name] = w.Batches[0].Columns[columns[name]].Value(i)
				return !values[name].Null
			})
		}
		got := s.mergedValues(s.apply(batch.AppendWrite(nil, w), 0).Timestamp)
		if want, _ := json.Marshal(model); string(got[3].Bytes) != string(want) || got[2].Int != model.Highest() {
			t.Fatalf("step %d: got version %d and %s, want %s", step, got[2].Int, got[3].Bytes, want)
		}
		for name, position := range columns {
			if _, exists := model.Cells[name]; exists == got[position].Null || exists && got[position].Int != values[name].Int {
				t.Fatalf("step %d: cell %s: got %v, want %v if it is in %v", step, name, got[position], values[name], model)
			}
		}
	}
}

// mergedValues returns the last row in memory that is alive or a marker.
func (s *single) mergedValues(at Timestamp) (values []schema.Value) {
	m, row := s.mu.mem, s.mu.mem.Rows-1
	for !m.Alive(row, at) && !m.MarkerTimes.Has(row) {
		row--
	}
	for _, c := range cellIn(m, row).rows.Columns {
		values = append(values, c.Value(cellIn(m, row).row))
	}
	return values
}
