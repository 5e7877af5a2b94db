package rowset

import (
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"testing"

	"nyala/store/schema"
	"nyala/store/vfs"
)

// checkBorrowed scans a file of valueRows without the rows that keep rejects. It returns the number
// of rows that were coded.
func checkBorrowed(t *testing.T, r *RowSet, columns []schema.Column, rows *Rows, keep func(row int) bool) (coded int) {
	const skipped = 3
	where := must(NewFilter([]Predicate{{Column: 1, Op: GreaterEqual, Values: []schema.Value{{Int: skipped}}}}, columns))
	scan := must(r.Scan(ScanOptions{Columns: columns, Where: where, First: 1, Borrow: &Borrow{Coded: []schema.ColumnID{2}},
		Mask: func(first int, selection []uint64) {
			keepWhere(64*len(selection), selection, 0, func(i int) bool { return keep(first + i) })
		}}))
	defer scan.Close()
	b, at, stored := &ScanBatch{}, 0, &rows.Batches[0].Columns[1]
	for row := skipped; row < stored.Rows; row++ {
		if !keep(row) {
			continue
		}
		if at == b.Rows {
			b, at = must(scan.Next()), 0
		}
		c, got := &b.Columns[1], schema.Null
		if c.Coded == nil {
			got = c.Value(at)
		} else if !c.IsNull(at) {
			got, coded = c.Coded.Dictionary.Value(int(c.Coded.IDs[at])), coded+1
		}
		want := stored.Value(row)
		if b.Columns[0].Int(at) != int64(row) || c.Type != columns[1].Type || schema.Compare(c.Type, got, want) != 0 {
			t.Fatalf("%s: got %v in row %d, want %v in row %d", columns[1].Type, got, b.Columns[0].Int(at), want, row)
		}
		at++
	}
	if _, err := scan.Next(); err != io.EOF || at != b.Rows {
		t.Fatalf("%s: got further rows, or %v", columns[1].Type, err)
	}
	return coded
}

var borrowMasks = []func(row int) bool{
	func(int) bool { return true }, func(row int) bool { return row%7 != 0 }, func(row int) bool { return row%4999 == 70 },
}

func TestBorrowedBatchesHaveTheStoredValues(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for _, name := range []string{"bool", "int8", "int32", "int64", "float32", "float64", "decimal(9,2)", "uuid", "string", "binary"} {
		for _, few := range []int{0, 9} {
			typ, fsys := must(schema.ParseType(name)), vfs.NewMem()
			s, rows := valueRows(typ, 14_000, func(row int) schema.Value {
				if row > 4200 && row < 5000 && row%7 < 2 || row >= 13_000 {
					return schema.Null
				}
				return randomValue(rng, typ, few)
			})
			s.Columns[1].Bloom = false
			write(t, fsys, "1", s, rows, Options{Format: SmallPages, GroupRows: 13_000})
			r, wider := open(t, fsys, "1"), s.Next()
			wider.Alter(1, schema.Column{Name: "v", Type: typ.Widest(), Nullable: true})
			for _, keep := range borrowMasks {
				checkBorrowed(t, r, s.Columns, rows, keep)
				checkBorrowed(t, r, wider.Columns, rows, keep)
			}
		}
	}
}

func TestBorrowingContinuesAfterAFullDictionary(t *testing.T) {
	s, rows := valueRows(schema.Type{Kind: schema.String}, 30_000, func(row int) schema.Value {
		if row >= 10_000 && row < 13_000 {
			return schema.Value{Bytes: fmt.Appendf(nil, "%600d", row)}
		}
		return schema.Value{Bytes: fmt.Appendf(nil, "%100d", row%11)}
	})
	fsys := vfs.NewMem()
	write(t, fsys, "1", s, rows, Options{Format: SmallPages, GroupRows: 25_000})
	for i, keep := range borrowMasks {
		if coded := checkBorrowed(t, open(t, fsys, "1"), s.Columns, rows, keep); i == 0 && (coded < 13_000 || coded > 20_000) {
			t.Errorf("got %d coded rows, want the first batch and the second row group", coded)
		}
	}
}

func TestBorrowingAllocatesNothingForARow(t *testing.T) {
	s, rows := valueRows(schema.Type{Kind: schema.String}, 100_000, func(row int) schema.Value {
		return schema.Value{Bytes: []byte("some text")[row%5:]}
	})
	fsys := vfs.NewMem()
	write(t, fsys, "1", s, rows, Options{Format: LargePages})
	scan := must(open(t, fsys, "1").Scan(ScanOptions{Columns: s.Columns, Borrow: &Borrow{Coded: []schema.ColumnID{2}}}))
	defer scan.Close()
	var before, after runtime.MemStats
	must(scan.Next())
	runtime.ReadMemStats(&before)
	collect(t, scan)
	runtime.ReadMemStats(&after)
	if got := after.TotalAlloc - before.TotalAlloc; got > 300_000 {
		t.Errorf("got %d bytes for %d rows", got, len(rows.Refs))
	}
}
