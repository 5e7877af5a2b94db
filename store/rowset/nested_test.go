package rowset

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
	"nyala/test/nested"
)

func leafColumn(name string, kind schema.Kind) schema.Column {
	return schema.Column{Name: name, Type: schema.Type{Kind: kind}}
}

// tableOf returns a table of the given columns, followed by its key.
func tableOf(columns ...schema.Column) *schema.Schema {
	for i := range columns {
		columns[i].Name = fmt.Sprint("c", i)
	}
	columns, _ = schema.Numbered(append(columns, leafColumn("id", schema.Int32)), 0)
	return &schema.Schema{Version: 1, Buckets: 1, Columns: columns, Key: []int{len(columns) - 1}}
}

func randomNestedTable(r *rand.Rand) *schema.Schema {
	required := nested.Column(r, 2)
	required.Nullable = false
	return tableOf(nested.Column(r, 1+r.IntN(5)), required)
}

// rowsOf returns rows whose first column has these cells.
func rowsOf(s *schema.Schema, cells ...[]byte) *Rows {
	b := batch.NewBuilder(s.Columns, len(cells))
	for i, cell := range cells {
		b.Columns[0].AppendValue(schema.Value{Bytes: cell, Null: cell == nil})
		b.Columns[1].AppendInt(int64(i))
	}
	rows := &Rows{Batches: []*batch.Batch{new(b.View())}, Births: [][]int64{{1}}}
	rows.Refs = sortRefs(s, rows.Batches)
	return rows
}

// checkCells compares a scan with the rows, as columns of the given types.
func checkCells(t *testing.T, set *RowSet, o ScanOptions, rows *Rows, as []schema.Column) {
	t.Helper()
	scan, err := set.Scan(o)
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for _, b := range collect(t, scan) {
		for i, number := range b.Numbers {
			for k := range as {
				ref := rows.Refs[number]
				want := nested.Canonical(&as[k], rows.Batches[ref.Batch].Column(as[k].ID).Value(int(ref.Row)))
				if got := b.Columns[k].Value(i); !sameValue(got, want) {
					t.Fatalf("row %d of %s: got %x, want %x", number, as[k].FullTypeText(), got.Bytes, want.Bytes)
				}
			}
		}
		n += b.Rows
	}
	if o.Next == 0 && n != len(rows.Refs) || n == 0 {
		t.Fatalf("got %d rows of %d", n, len(rows.Refs))
	}
}

// only returns c with nothing but the path to a node, and the keys of its maps.
func only(c schema.Column, id schema.ColumnID) schema.Column {
	if c.ID == id {
		return c
	}
	c.Fields = slices.Clone(c.Fields)
	for i, f := range c.Fields {
		if (&schema.Schema{Columns: c.Fields[i : i+1]}).ByID(id) == nil {
			continue
		}
		c.Fields[i] = only(f, id)
		if c.Type.Kind == schema.Struct {
			c.Fields = c.Fields[i : i+1]
		}
		break
	}
	return c
}

func TestNestedColumnsKeepTheirCells(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range uint64(40) {
		r, fsys := seeded(seed), vfs.NewMem()
		s, n := randomNestedTable(r), []int{1, 30, 300}[seed%3]
		if seed%20 == 0 {
			n = 12_000 // several pages
		}
		rows, o := modelRows(t, r, s, n), Options{GroupRows: []int{0, 100}[seed%2], Format: formats[seed/2%3]}
		if a, b := write(t, fsys, "a", s, rows, o), write(t, fsys, "b", s, rebatch(t, s, rows, 7), o); a.Parquet != b.Parquet {
			t.Fatalf("seed %d: the bytes depend on the batches", seed)
		}
		if same, err := SameRows(fsys, "a", "b"); !same || errors.Join(err, Verify(fsys, "a")) != nil {
			t.Fatalf("seed %d: same rows: %t, %v, %v", seed, same, err, Verify(fsys, "a"))
		}
		set, row := open(t, fsys, "a"), r.IntN(n)
		checkCells(t, set, ScanOptions{Columns: s.Columns}, rows, s.Columns)
		checkCells(t, set, ScanOptions{Columns: s.Columns, First: row, Next: row + 1, Rows: 1}, rows, s.Columns)
		for _, op := range []Op{IsNull, IsNotNull} {
			checkWhere(t, string(op), set, s, rows, ScanOptions{Columns: s.Columns}, []Predicate{{Column: 1, Op: op}})
		}
		fields := slices.DeleteFunc(slices.Collect(schema.Walk(s.Columns[:1])), func(c *schema.Column) bool { return !c.Nullable })
		id := fields[r.IntN(len(fields))].ID
		checkCells(t, set, ScanOptions{Columns: s.Columns, Fields: []schema.ColumnID{id}}, rows,
			[]schema.Column{only(s.Columns[0], id), s.Columns[1]})
		set.Close()
	}
}

// A merge reads one leaf at a time, also where an input lacks it. It must write what a flush of the
// same rows writes, which has no dropped field.
func TestNestedColumnsMergeAcrossVersions(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range uint64(40) {
		r, fsys := seeded(seed), vfs.NewMem()
		versions := []*schema.Schema{randomNestedTable(r)}
		for i := range 3 {
			next := versions[i].Next()
			nested.Alter(r, next, &next.Columns[0])
			nested.Alter(r, next, &next.Columns[1])
			added := nested.Column(r, 2)
			if i == 0 {
				added.Name, added.Since, added.Default = "added", next.Version, []*schema.Value{nil, {}}[seed%2]
				columns, _ := schema.Numbered([]schema.Column{added}, next.LastID())
				next.Columns = append(next.Columns, columns...)
			} else if i == 1 {
				next.Alter(1, schema.Column{Name: "c1", Type: next.Columns[1].Type, Nullable: true})
			}
			versions = append(versions, next)
		}
		c := newMergeCase(t, r, fsys, versions, []int{60, 1, 30, 60}, 10)
		c.check(t, fsys, Options{GroupRows: 70})
		newest := c.schema.Columns[:2]
		oldest := &Rows{Batches: c.rows.Batches, Refs: sortRefs(versions[0], c.rows.Batches[:firstBatches(c.rows, 60)])}
		checkCells(t, c.inputs[0].RowSet, ScanOptions{Columns: newest}, oldest, newest)
		c.close()
	}
}

// firstBatches returns the number of batches that hold the first n rows.
func firstBatches(rows *Rows, n int) (batches int) {
	for ; n > 0; batches++ {
		n -= rows.Batches[batches].Rows
	}
	return batches
}

func wideStruct(n int) schema.Column {
	fields := make([]schema.Column, n)
	for i := range fields {
		fields[i] = leafColumn(fmt.Sprint("f", i), schema.Int64)
	}
	return schema.StructOf(fields...)
}

func allocated(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// Each empty struct is one byte of a cell, and a level in each leaf.
func TestLongListOfEmptyStructs(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const elements, leaves = 1_000_000, 8
	s, fsys := tableOf(schema.ListOf(wideStruct(leaves))), vfs.NewMem()
	long := bytes.Repeat(schema.AppendItem(nil, nil), elements)
	rows := rowsOf(s, long[:3], long, long[:1])
	written := allocated(func() { write(t, fsys, "a", s, rows, Options{GroupBytes: 16 << 20}) })
	set := open(t, fsys, "a")
	defer set.Close()
	var got []*ScanBatch
	read := allocated(func() {
		scan, _ := set.Scan(ScanOptions{Columns: s.Columns})
		got = collect(t, scan)
	})
	checkScan(t, s.Columns, rows, got, numbers(3))
	if groups := len(set.parquet.groups); groups != 2 || written > 100*elements || read > 8*elements {
		t.Errorf("got %d row groups, and %d and %d bytes allocated to write and read", groups, written, read)
	}
}

// The dictionary ends at a long value or a long list, and the writer takes those rows again.
func TestNestedRowsLargerThanAPage(t *testing.T) {
	s := tableOf(schema.ListOf(schema.StructOf(leafColumn("a", schema.String), leafColumn("b", schema.String))))
	fields := s.Columns[0].Element().Fields
	list := func(n int, text string) []byte {
		item := schema.AppendItem(schema.AppendFieldID(nil, fields[0].ID), []byte(text))
		item = schema.AppendItem(schema.AppendFieldID(item, fields[1].ID), []byte(text+strings.Repeat("b", resumeBytes)))
		return bytes.Repeat(schema.AppendItem(nil, item), n)
	}
	for _, large := range [][]byte{list(2*dictRows, "x"), list(2, strings.Repeat("x", 2*pageBytes))} {
		var cells [][]byte
		for i := range 2 * dictStep {
			cells = append(cells, list(i%3, strings.Repeat("x", i%7)))
		}
		cells = append(slices.Insert(cells, len(cells)-50, large), []byte{})
		for i := range cells {
			cells[i] = append([]byte{}, cells[i]...)
		}
		fsys, rows := vfs.NewMem(), rowsOf(s, cells...)
		write(t, fsys, "a", s, rows, Options{})
		set := open(t, fsys, "a")
		checkCells(t, set, ScanOptions{Columns: s.Columns}, rows, s.Columns)
		if c := set.parquet.groups[0].chunks[1]; len(c.meta.EncodingStats) != 3 {
			t.Errorf("got %s, want pages with and without a dictionary", c.encodings())
		}
		set.Close()
	}
}

func TestVerifyFindsLeavesThatDisagree(t *testing.T) {
	s, fsys := tableOf(schema.ListOf(wideStruct(2))), vfs.NewMem()
	st, err := newFileStream(fsys, "x", s, Options{})
	if err != nil {
		t.Fatal(err)
	}
	rows := rowsOf(s, []byte{1, 1}, []byte{1})
	st.parquet.src.batches, st.parquet.src.refs = rows.Batches, rows.Refs
	err = st.parquet.writeColumns(swappedLeaf{&st.parquet.src}, 2)
	if _, finished := st.Finish(); err != nil || finished != nil {
		t.Fatal(err, finished)
	}
	if err := VerifyFile(fsys, "x"); !errors.Is(err, ErrCorrupt) || !strings.Contains(err.Error(), "c0.list.element.f1: row 0") {
		t.Errorf("got %v", err)
	}
}

// swappedLeaf swaps two rows in the second leaf.
type swappedLeaf struct{ *source }

func (s swappedLeaf) cells(leaf *node) (func(int) []byte, bool) {
	cell, _ := s.source.cells(leaf)
	return func(row int) []byte { return cell(row ^ leaf.first) }, false
}

func TestStatsOfNestedColumns(t *testing.T) {
	price := schema.Column{Name: "price", Type: schema.Type{Kind: schema.Decimal, Precision: 9, Scale: 2}}
	tags := schema.ListOf(price)
	tags.Name = "prices"
	s, fsys := tableOf(schema.StructOf(tags, price)), vfs.NewMem()
	id := s.Columns[0].Fields[1].ID
	st, err := newFileStream(fsys, "x", s, Options{Int32Decimals: true})
	if err != nil {
		t.Fatal(err)
	}
	err = st.Append(rowsOf(s, []byte{}, schema.AppendItem(schema.AppendFieldID(nil, id), []byte{0xff})).Batches[0], nil)
	if _, finished := st.Finish(); err != nil || finished != nil {
		t.Fatal(err, finished)
	}
	minusOne := bytes.Repeat([]byte{0xff}, 8)
	want := []ColumnStats{{id, price.Type, 1, minusOne, minusOne}, {2, int32Type, 0, []byte{0, 0, 0, 0}, []byte{1, 0, 0, 0}}}
	if got := st.Stats(); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if _, err := NewFilter([]Predicate{{Column: 1, Op: Equal, Values: []schema.Value{{}}}}, s.Columns); err == nil {
		t.Error("a struct was compared")
	}
}

func TestMergeRejectsFieldsThatItWouldLose(t *testing.T) {
	old, fsys := tableOf(schema.StructOf(leafColumn("n", schema.Int32))), vfs.NewMem()
	added, widened := old.Next(), old.Next()
	added.AddField(&added.Columns[0], leafColumn("m", schema.Int32))
	widened.EvolveField(&widened.Columns[0].Fields[0], int64Type)
	for _, s := range []*schema.Schema{added, widened} {
		write(t, fsys, "a", s, rowsOf(s, []byte{}), Options{})
		set := open(t, fsys, "a")
		w, _ := NewWriter(old, Options{})
		if _, err := w.mergeOne(t.Context(), fsys, "b", []Input{{RowSet: set}}); err == nil || !strings.Contains(err.Error(), "of c0") {
			t.Errorf("got %v", err)
		}
		set.Close()
	}
}

// Any bytes give a consistent file, and any levels are read without a panic.
func FuzzCells(f *testing.F) {
	f.Add(uint64(1), []byte{3, 4, 2, 7, 0, 1, 0xff})
	for seed := range uint64(30) {
		r := seeded(seed)
		if cell := nested.Value(r, &tableOf(nested.Column(r, 3)).Columns[0]).Bytes; len(cell) > 0 {
			cell[r.IntN(len(cell))] ^= 1 << r.IntN(8)
			f.Add(seed, cell)
		}
	}
	f.Fuzz(func(t *testing.T, seed uint64, cell []byte) {
		s, fsys := tableOf(nested.Column(seeded(seed), 3)), vfs.NewMem()
		write(t, fsys, "a", s, rowsOf(s, nil, cell, cell), Options{})
		if err := Verify(fsys, "a"); err != nil {
			t.Fatal(err)
		}
		levels := levelReader{data: cell, width: uint(seed % 6)}
		for range 9 * len(cell) {
			levels.next()
		}
	})
}
