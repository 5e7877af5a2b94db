package rowset

import (
	"errors"
	"slices"
	"testing"

	"nyala/store/schema"
	"nyala/store/vfs"
)

// small writes a rowset of a few KiB with nulls, dictionaries, text, a Bloom filter and two
// row groups.
func small(t testing.TB, fsys vfs.FS, base string) {
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}, Columns: []schema.Column{
		{ID: 1, Name: "key_string", Type: schema.Type{Kind: schema.String}},
		{ID: 2, Name: "number_null", Type: schema.Type{Kind: schema.Int64}, Nullable: true},
		{ID: 3, Name: "name_few", Type: schema.Type{Kind: schema.String}, Bloom: true},
		{ID: 4, Name: "ratio", Type: schema.Type{Kind: schema.Float64}, Nullable: true},
	}}
	write(t, fsys, base, s, modelRows(t, seeded(9), s, 300), Options{GroupRows: 200})
}

// put replaces a file's content.
func put(t testing.TB, fsys vfs.FS, name string, data []byte) {
	t.Helper()
	f, err := fsys.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Write(data); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
}

// checkWrongBounds replaces each bound of each column's first page with the other bound. Readers
// would wrongly skip rows, and no checksum detects it, so Verify must.
func checkWrongBounds(t *testing.T, fsys vfs.FS, base string) {
	t.Helper()
	r := open(t, fsys, base)
	defer r.Close()
	tools, err := newPageTools()
	if err != nil {
		t.Fatal(err)
	}
	defer tools.close()
	for i, column := range r.Schema().Columns {
		x := r.parquet.groups[0].chunks[i].index
		if x == nil || x.NullPages[0] {
			continue
		}
		lo, hi := x.MinValues[0], x.MaxValues[0]
		if slices.Equal(lo, hi) || !isBytes(column.Type) && plainOrdinal(column.Type, lo) == plainOrdinal(column.Type, hi) {
			continue
		}
		for _, both := range [][]byte{lo, hi} {
			x.MinValues[0], x.MaxValues[0] = both, both
			c := newCursor(r.parquet, i, tools, 1)
			c.enterRow(0)
			if err := c.verify(nil); !errors.Is(err, ErrCorrupt) {
				t.Errorf("column %s, values from %x to %x, both bounds %x: got %v, want damage", column.Name, lo, hi, both, err)
			}
		}
	}
}

// TestFlippedBits flips a bit of every byte of both files: Verify must find each.
func TestFlippedBits(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	fsys := vfs.NewMem()
	small(t, fsys, "1")
	for _, suffix := range []string{ParquetSuffix, KeysSuffix} {
		data, err := vfs.ReadFile(fsys, "1"+suffix)
		if err != nil {
			t.Fatal(err)
		}
		for i := range data {
			data[i] ^= 1 << (i % 8)
			put(t, fsys, "1"+suffix, data)
			if err := Verify(fsys, "1"); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("%s: bit %d of byte %d of %d is flipped: got %v, want ErrCorrupt", suffix, i%8, i, len(data), err)
			}
			data[i] ^= 1 << (i % 8)
		}
		put(t, fsys, "1"+suffix, data)
	}
	if err := Verify(fsys, "1"); err != nil {
		t.Fatal(err)
	}
}

// TestOpenRejectsResizedFiles truncates and extends each file. Open must reject it.
func TestOpenRejectsResizedFiles(t *testing.T) {
	fsys := vfs.NewMem()
	small(t, fsys, "1")
	for _, suffix := range []string{ParquetSuffix, KeysSuffix} {
		data, err := vfs.ReadFile(fsys, "1"+suffix)
		if err != nil {
			t.Fatal(err)
		}
		for n := 0; n < len(data); n += 1 + n/50 {
			put(t, fsys, "1"+suffix, data[:n])
			if r, err := Open(fsys, "1"); !errors.Is(err, ErrCorrupt) {
				t.Fatalf("%s cut to %d of %d bytes: got %v and %v, want ErrCorrupt", suffix, n, len(data), r, err)
			}
		}
		put(t, fsys, "1"+suffix, append(data, 0))
		if _, err := Open(fsys, "1"); !errors.Is(err, ErrCorrupt) {
			t.Fatalf("%s with a byte more: got %v, want ErrCorrupt", suffix, err)
		}
		put(t, fsys, "1"+suffix, data)
	}
}

// TestSwappedFiles opens one rowset's Parquet file with another's keys.
func TestSwappedFiles(t *testing.T) {
	fsys := vfs.NewMem()
	s := eventSchema()
	rows := eventRows(t, 500, 100)
	write(t, fsys, "1", s, rows, Options{})
	rows.Batches[2].Columns[8].Values[16] ^= 1 // a different duration
	write(t, fsys, "2", s, rows, Options{})
	keys, err := vfs.ReadFile(fsys, "2"+KeysSuffix)
	if err != nil {
		t.Fatal(err)
	}
	put(t, fsys, "1"+KeysSuffix, keys)
	if err := Verify(fsys, "1"); !errors.Is(err, ErrCorrupt) {
		t.Fatalf("got %v, want ErrCorrupt", err)
	}
}

// TestDiskErrors injects a disk error at every call, while writing and while reading.
func TestDiskErrors(t *testing.T) {
	s, rows := eventSchema(), eventRows(t, 3000, 1000)
	for i := range 40 {
		broken := errors.New("broken")
		calls := 0
		fsys := failing{FS: vfs.NewMem(), fail: func() error {
			calls++
			if calls == i+1 {
				return broken
			}
			return nil
		}}
		w, err := NewWriter(s, Options{})
		if err != nil {
			t.Fatal(err)
		}
		err = func() error {
			out, err := w.Write(fsys, "1", rows)
			if err != nil {
				return err
			}
			if err := out.Sync(); err != nil {
				return err
			}
			return Verify(fsys, "1")
		}()
		if calls > i && !errors.Is(err, broken) {
			t.Fatalf("call %d failed, got %v", i+1, err)
		}
		if calls <= i && err != nil {
			t.Fatal(err)
		}
	}
}

// failing is a file system that injects errors. Unlike vfs.Faulty, it counts reads and writes
// together.
type failing struct {
	vfs.FS
	fail func() error
}

type failingFile struct {
	vfs.File
	fail func() error
}

func (f failing) Create(name string) (vfs.File, error) {
	if err := f.fail(); err != nil {
		return nil, err
	}
	file, err := f.FS.Create(name)
	return failingFile{file, f.fail}, err
}

func (f failing) Open(name string) (vfs.File, error) {
	if err := f.fail(); err != nil {
		return nil, err
	}
	file, err := f.FS.Open(name)
	return failingFile{file, f.fail}, err
}

func (f failingFile) WriteAt(p []byte, off int64) (int, error) {
	if err := f.fail(); err != nil {
		return 0, err
	}
	return f.File.WriteAt(p, off)
}

func (f failingFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.fail(); err != nil {
		return 0, err
	}
	return f.File.ReadAt(p, off)
}

func (f failingFile) Sync() error {
	if err := f.fail(); err != nil {
		return err
	}
	return f.File.Sync()
}

// FuzzOpen opens arbitrary bytes as both files, which must not panic or hang.
func FuzzOpen(f *testing.F) {
	fsys := vfs.NewMem()
	small(f, fsys, "1")
	parquet, _ := vfs.ReadFile(fsys, "1"+ParquetSuffix)
	keys, _ := vfs.ReadFile(fsys, "1"+KeysSuffix)
	f.Add(parquet, keys)
	f.Fuzz(func(t *testing.T, parquet, keys []byte) {
		fsys := vfs.NewMem()
		put(t, fsys, "1"+ParquetSuffix, parquet)
		put(t, fsys, "1"+KeysSuffix, keys)
		_ = Verify(fsys, "1")
		if err := VerifyFile(fsys, "1"+ParquetSuffix); err == nil {
			file, err := OpenFile(fsys, "1"+ParquetSuffix)
			if err != nil {
				t.Fatal(err)
			}
			_ = file.Dump(discard{})
		}
	})
}

type discard struct{}

func (discard) Write(p []byte) (int, error) { return len(p), nil }
