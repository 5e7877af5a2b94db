package rowset

import (
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// A flush, a merge, and a flush that cannot scatter write the same bytes for columns that are mostly null.
func TestScatteredColumns(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	fsys, s := vfs.NewMem(), everyType()
	for i := range s.Columns {
		if c := &s.Columns[i]; c.Nullable {
			c.Name = "rare_" + c.Name
		}
	}
	c := newMergeCase(t, seeded(3), fsys, []*schema.Schema{s, s, s}, []int{5000, 1, 2500}, 20)
	defer c.close()
	scatters := func(rows *Rows) bool {
		from := source{batches: rows.Batches, refs: rows.Refs}
		return slices.ContainsFunc(s.Columns, func(c schema.Column) bool { return from.reset(&c) == nil && from.scattered.active })
	}
	crowded := *c.rows // batches whose rows are not selected make the values seem many
	crowded.Batches, crowded.Births = slices.Repeat(crowded.Batches, 10), slices.Repeat(crowded.Births, 10)
	if !scatters(c.rows) || scatters(&crowded) {
		t.Fatal("the test does not compare both ways")
	}
	for _, o := range []Options{{}, {GroupRows: 4000, Format: SmallPages}} {
		c.check(t, fsys, o)
		if got, want := write(t, fsys, "a", s, c.rows, o), write(t, fsys, "b", s, &crowded, o); got.Parquet != want.Parquet {
			t.Errorf("%s: scattered %+v, gathered %+v", o.Format, got.Parquet, want.Parquet)
		}
	}
}

func TestRepeatedRowIsNotScattered(t *testing.T) {
	column := schema.Column{ID: 1, Type: schema.Type{Kind: schema.Int64}, Nullable: true}
	rows := batch.NewBuilder([]schema.Column{column}, 1)
	rows.Columns[0].AppendInt(7)
	from := source{batches: []*batch.Batch{new(rows.View())}, refs: make([]Ref, 20)}
	if err := from.reset(&column); err != nil || from.take(0, 20, pageBytes).nulls > 0 {
		t.Errorf("got nulls, or %v", err)
	}
}

// The index has the bounds of all pages until the file ends, so whole values would add up to the file.
func TestIndexKeepsOnlyTruncatedBounds(t *testing.T) {
	c, value := writtenChunk{plan: &columnPlan{kind: physBytes}}, make([]byte, 1<<20)
	c.index(1, 0, value, value, true)
	if kept := cap(c.cix.MinValues[0]) + cap(c.cix.MaxValues[0]); kept > 4*boundLimit {
		t.Errorf("the bounds of a page keep %d bytes", kept)
	}
}
