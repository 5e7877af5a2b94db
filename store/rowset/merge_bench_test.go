package rowset

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"nyala/store/vfs"
)

// eventInputs splits events into files, by time or at random.
func eventInputs(t testing.TB, fsys vfs.FS, files, rows int, random bool) (inputs []Input, bytes int64) {
	s, all := eventSchema(), eventRows(t, files*rows, 1000)
	parts := make([]Rows, files)
	r := seeded(1)
	for i := range parts {
		parts[i] = Rows{Batches: all.Batches, Births: all.Births}
	}
	for _, ref := range all.Refs {
		part := int(ref.Batch) * files / len(all.Batches)
		if random {
			part = r.IntN(files)
		}
		parts[part].Refs = append(parts[part].Refs, ref)
	}
	for i := range parts {
		base := fmt.Sprint("input", i)
		w := write(t, fsys, base, s, &parts[i], Options{})
		bytes += w.Parquet.Size + w.Keys.Size
		inputs = append(inputs, Input{RowSet: open(t, fsys, base)})
	}
	return inputs, bytes
}

// TestMergeBytes measures the peak memory of a merge.
func TestMergeBytes(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	inputs, _ := eventInputs(t, vfs.NewMem(), 8, 20_000, true)
	before, most := liveBytes(), int64(0)
	steps := 0
	w, err := NewWriter(eventSchema(), Options{Step: func() {
		steps++
		if steps%64 == 0 {
			most = max(most, liveBytes()-before)
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.mergeOne(context.Background(), spillingSink{vfs.NewMem()}, "merged", inputs); err != nil {
		t.Fatal(err)
	}
	if want := MergeIntoBytes(inputs, 0); most > want || most < want/5 {
		t.Errorf("a merge holds %d bytes, want %d at most", most, want)
	}
	t.Logf("%d of %d KiB", most>>10, MergeIntoBytes(inputs, 0)>>10)
	runtime.KeepAlive(inputs)
}

// benchMerges runs a benchmark for files that are disjoint in time, and for files of random rows.
func benchMerges(b *testing.B, do func(inputs []Input) error) {
	const files, rows = 8, 50_000
	for _, random := range []bool{false, true} {
		b.Run(map[bool]string{false: "days", true: "random"}[random], func(b *testing.B) {
			inputs, bytes := eventInputs(b, vfs.NewMem(), files, rows, random)
			b.SetBytes(bytes)
			b.ReportAllocs()
			started := cpuTime()
			for b.Loop() {
				if err := do(inputs); err != nil {
					b.Fatal(err)
				}
			}
			per(b, started, files*rows)
		})
	}
}

func BenchmarkMerge(b *testing.B) {
	w, err := NewWriter(eventSchema(), Options{})
	if err != nil {
		b.Fatal(err)
	}
	benchMerges(b, func(inputs []Input) error {
		_, err := w.mergeOne(context.Background(), spillingSink{vfs.NewMem()}, "merged", inputs)
		return err
	})
}

func BenchmarkOrder(b *testing.B) {
	benchMerges(b, func(inputs []Input) error {
		return Order(context.Background(), inputs, func(int, uint32) error { return nil })
	})
}

// spillingSink discards all files but the temporary one.
type spillingSink struct{ vfs.FS }

func (s spillingSink) Create(name string) (vfs.File, error) {
	if strings.HasSuffix(name, SpillSuffix) {
		return s.FS.Create(name)
	}
	return sinkFile{}, nil
}

func (spillingSink) OpenFile(string) (vfs.File, error) { return sinkFile{}, nil }
