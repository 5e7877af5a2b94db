package store

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// qualifierSchema has the row key in column 1, and the qualifier in column 5.
func qualifierSchema() *schema.Schema {
	s := cellSchema()
	s.Columns = append(s.Columns, schema.Column{ID: 5, Name: "q", Type: schema.Type{Kind: schema.Int64}})
	s.Key, s.Qualifiers = []int{0, 4}, 1
	return s
}

// qualifiedCell is a put, whose value is its qualifier, or a delete.
type qualifiedCell struct {
	row, qualifier, version int64
	deletes                 string // the name in the cell versions
}

func qualifiedEntry(cells ...qualifiedCell) []byte {
	b := batch.NewBuilder(qualifierSchema().Columns, len(cells))
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite, SchemaVersion: 1, Semantics: batch.SecondSemantics}, Op: batch.Merge}
	for i, c := range cells {
		versions := schema.Null
		if c.deletes != "" {
			versions = batch.CellVersions{Deleted: map[string]int64{c.deletes: c.version}}.Value()
		}
		for column, v := range []schema.Value{{Int: c.row}, {Int: c.qualifier}, {Int: c.version}, versions, {Int: c.qualifier}} {
			b.Columns[column].AppendValue(v)
		}
		if c.deletes != "" {
			b.Columns[1].KeepLast()
		}
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(i)})
	}
	w.Batches = []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

// familyModel has the highest versions of puts and of deletes, by row key and qualifier plus one.
type familyModel struct{ put, deleted [3][4]int64 }

func (m *familyModel) draw(rng *rand.Rand, version int64) qualifiedCell {
	row, q := rng.Int64N(3), rng.Int64N(4)
	switch rng.IntN(6) {
	case 0:
		for q := range m.deleted[row] {
			m.deleted[row][q] = max(m.deleted[row][q], version)
		}
		return qualifiedCell{row, 0, version, batch.AllQualifiers}
	case 1:
		m.deleted[row][q] = max(m.deleted[row][q], version)
		return qualifiedCell{row, q - 1, version, "a:x"}
	}
	m.put[row][q] = max(m.put[row][q], version)
	return qualifiedCell{row, q - 1, version, ""}
}

func (m *familyModel) String() (rows string) {
	for row := range m.put {
		for q, version := range m.put[row] {
			if version > m.deleted[row][q] {
				rows += fmt.Sprintf("%d=%d ", row, q-1)
			}
		}
	}
	return rows
}

// The rows and the earlier deletes are in the entry, in memory, frozen, or in files.
func TestFamilyDeletesInAnyOrder(t *testing.T) {
	s, rng, model := newSingleOf(t, vfs.NewMem(), qualifierSchema()), rand.New(rand.NewPCG(1, 2)), &familyModel{}
	for step := range int64(300) {
		var cells []qualifiedCell
		for range 1 + rng.IntN(4) {
			cells = append(cells, model.draw(rng, 1+step/3+rng.Int64N(6)))
		}
		s.want(s.apply(qualifiedEntry(cells...), 0).Timestamp, model.String())
		switch {
		case rng.IntN(3) > 0:
		case len(s.mu.frozen) > 0:
			s.apply(s.commitOf(s.mu.frozen[0]).entry(), 0)
		case len(s.mu.disks) > 4:
			s.compactAll()
		default:
			s.apply(freezeCommand{after: s.mu.lastFreeze, format: s.format()}.entry(), 0)
		}
		if err := s.work(); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEraseOfQualifierZeroKeepsTheFamilyDelete(t *testing.T) {
	for _, flushed := range []bool{false, true} {
		s := newSingleOf(t, vfs.NewMem(), qualifierSchema())
		written := s.apply(qualifiedEntry(qualifiedCell{1, 0, 5, batch.AllQualifiers}, qualifiedCell{1, 0, 6, ""}), 0).Timestamp
		if flushed {
			s.flush(0)
		}
		key := schema.AppendKeyInt(schema.AppendKeyInt(nil, 1, 8), 0, 8)
		s.want(s.apply(Erase{Keys: [][]byte{key}, AsOf: written}.Entry(), 0).Timestamp, "")
		s.flush(0)
		s.want(s.apply(qualifiedEntry(qualifiedCell{1, 2, 5, ""}, qualifiedCell{1, 3, 6, ""}), 0).Timestamp, "1=3 ")
	}
}

// BenchmarkFamilyDelete reports the median time to delete a row key from a file.
func BenchmarkFamilyDelete(b *testing.B) {
	for _, size := range []struct{ cells, qualifiers int64 }{{100_000, 10}, {1_000_000, 10}, {4_000_000, 10}, {1_000_000, 100_000}} {
		b.Run(fmt.Sprintf("%d of %d", size.qualifiers, size.cells), func(b *testing.B) {
			var times []time.Duration
			for b.Loop() {
				s, cells := newSingleOf(b, vfs.NewMem(), qualifierSchema()), make([]qualifiedCell, 1000)
				for i := range size.cells {
					cells[i%1000] = qualifiedCell{i / size.qualifiers, 1 + i%size.qualifiers, 1, ""}
					if i%1000 == 999 {
						s.apply(qualifiedEntry(cells...), 0)
					}
				}
				s.flush(0)
				rows := rand.Perm(int(size.cells / size.qualifiers))
				for _, row := range rows[:min(len(rows), 500)] {
					began := time.Now()
					s.apply(qualifiedEntry(qualifiedCell{int64(row), 0, 1, batch.AllQualifiers}), 0)
					times = append(times, time.Since(began))
				}
			}
			slices.Sort(times)
			b.ReportMetric(float64(times[len(times)/2]), "ns/op")
		})
	}
}
