package rowset

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"testing"

	"nyala/store/schema"
	"nyala/store/vfs"
)

func outputName(i int) string { return fmt.Sprint("output", i) }

func syncOutput(_ int, out *Written) error { return out.Sync() }

// Each output must have the next rows of Order, and the bytes that Write produces for them.
func TestMergeIntoSplitsBetweenKeys(t *testing.T) {
	s := uuidSchema(1)
	_, hot := keyedRows(t, 1, 3000, 500, 2000, schema.UUID)
	many := append(slices.Repeat([]*Rows{uuidRows(seeded(1), s, 1, 1)}, 15), uuidRows(seeded(1), s, plainRanks/15, 1<<30))
	for _, c := range []struct {
		parts             []*Rows
		fileRows, outputs int // 0 if versions determine their number
	}{
		{[]*Rows{uuidRows(seeded(1), s, 6000, 9000), uuidRows(seeded(2), s, 3000, 9000), uuidRows(seeded(3), s, 1, 1)}, 2500, 4},
		{[]*Rows{uuidRows(seeded(1), s, 3, 2)}, 1, 3},
		{many, 10_000, 2},
		{[]*Rows{hot, hot}, 0, 1},
		{[]*Rows{hot, hot}, 700, 0},
	} {
		fsys, all, shared := vfs.NewMem(), &Rows{}, cacheOf(1<<30)
		var inputs []Input
		var firstBatch []uint32
		for i, rows := range c.parts {
			write(t, fsys, fmt.Sprint(i), s, rows, Options{})
			inputs = append(inputs, Input{must(handleOf(t, fsys, fmt.Sprint(i), shared).Load()),
				func(row uint32) bool { return row%10 == 9 }})
			firstBatch = append(firstBatch, uint32(len(all.Batches)))
			all.Batches, all.Births = append(all.Batches, rows.Batches...), append(all.Births, rows.Births...)
		}
		errOrder := Order(t.Context(), inputs, func(input int, row uint32) error {
			ref := c.parts[input].Refs[row]
			all.Refs = append(all.Refs, Ref{Batch: firstBatch[input] + ref.Batch, Row: ref.Row})
			return nil
		})
		w, keys, at, outputs := must(NewWriter(s, Options{GroupRows: 1000})), requestOf(s, all, 0, 1).keys, 0, 0
		w.spillAfter = 2000
		planned := 1 + (keys.Len()-1)/cmp.Or(c.fileRows, keys.Len())
		err := w.MergeInto(t.Context(), fsys, inputs, c.fileRows, outputName, func(i int, out *Written) error {
			share := 1 + (keys.Len()-at-1)/(planned-i)
			next := at + share
			for next < min(keys.Len(), at+2*share) && bytes.Equal(keys.At(next-1), keys.At(next)) {
				next++
			}
			rows := &Rows{Batches: all.Batches, Births: all.Births, Refs: all.Refs[at:next]}
			want := write(t, fsys, "written", s, rows, w.options)
			if out.Rows != want.Rows || out.Parquet != want.Parquet || out.Rows == share && out.Keys != want.Keys {
				t.Fatalf("output %d: got %+v, want %+v", i, out, want)
			}
			if _, err := fsys.Stat(outputName(i) + SpillSuffix); err == nil {
				t.Errorf("output %d: its temporary file remains", i)
			}
			at, outputs = next, outputs+1
			return errors.Join(out.Sync(), Verify(fsys, outputName(i)), readEverything(handleOf(t, fsys, outputName(i), nil), s, rows))
		})
		if err := cmp.Or(errOrder, err); err != nil || at != keys.Len() || outputs != cmp.Or(c.outputs, outputs) {
			t.Fatalf("got %d rows in %d outputs (%v), want %d in %d", at, outputs, err, keys.Len(), c.outputs)
		}
		if got := shared.Stats().Bytes; got > int64(64+6*len(inputs))<<10 {
			t.Errorf("got %d bytes in the cache, want only footers", got)
		}
	}
}

func TestMergeIntoDetectsADamagedSpill(t *testing.T) {
	s, fsys, name := uuidSchema(1), &openFiles{FS: vfs.NewMem()}, outputName(0)+SpillSuffix
	write(t, fsys, "1", s, uuidRows(seeded(1), s, 1000, 5), Options{})
	w := must(NewWriter(s, Options{Written: func(string) { put(t, fsys, name, make([]byte, must(fsys.Stat(name)))) }}))
	w.spillAfter = 1
	err := w.MergeInto(t.Context(), fsys, []Input{{RowSet: open(t, fsys.FS, "1")}}, 0, outputName, syncOutput)
	wantError(t, err, "got crc")
	if _, err := fsys.Stat(name); err == nil || fsys.n.Load() != 0 {
		t.Errorf("got %v for the temporary file and %d open files, want none of either", err, fsys.n.Load())
	}
	wantError(t, w.MergeInto(t.Context(), fsys, nil, -1, outputName, syncOutput), "want 0 or more")
}

// The hash is that of release 0.4.0, for a key file that is spilled and has many insert times.
func TestMergeGolden(t *testing.T) {
	s, r, fsys := uuidSchema(1), seeded(1), vfs.NewMem()
	var inputs []Input
	for i := range 2 {
		write(t, fsys, fmt.Sprint(i), s, uuidRows(r, s, 25_000, 1<<18), Options{})
		inputs = append(inputs, Input{open(t, fsys, fmt.Sprint(i)), func(row uint32) bool { return row%10 == 9 }})
	}
	const want = "ff2cfe8e08b381af250601cd263dd6edfe615cf7a47ca624387b72f93495acbd"
	if got := must(must(NewWriter(s, Options{})).mergeOne(t.Context(), fsys, "merged", inputs)).Keys.Hash; got.String() != want {
		t.Errorf("got hash %s, want %s", got, want)
	}
}
