package verify

// Digests, grouped by key into buckets that fit in memory.

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/bits"
	"path"
	"slices"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// buckets collects digests. All digests of a key are in one bucket, and each bucket fits in memory
// when it is loaded. A full buffer spills to its bucket's file. Clean removes the files that a
// crash leaves.
type buckets struct {
	fs     vfs.FS
	dir    string
	limit  int  // buffer size in bytes at which a bucket spills
	fold   bool // records that later ones supersede may be dropped
	all    []bucket
	spills int64 // bytes spilled to files
	added  int64 // digests
	round  int   // distinguishes the files from those of other buckets of the run

	scratch    []byte
	totals     *totals // takes the values that follow digests; nil if none do
	checkSpace func(need int64) error
}

type bucket struct {
	buffer []byte
	file   vfs.File // nil if nothing was spilled
	size   int64
}

const (
	bucketsMax   = 2048
	bucketBuffer = 1 << 20   // maximum per bucket
	pageBytes    = 256 << 10 // of a read
	bufferLeast  = 8 << 10
	loadedDigest = 56 // bytes of a digest in memory
	loadFifths   = 2  // fifths of the memory for the loaded bucket; one is for buffers, the rest for Kafka and the scan
)

// newBuckets creates buckets for approximately the given number of digests.
func newBuckets(o *Options, digests int64, fold bool) *buckets {
	perBucket := max(o.MemoryBytes*loadFifths/5/loadedDigest, 1024)
	n := int(min(max(digests/perBucket+1, 1), bucketsMax))
	limit := max(int(min(o.MemoryBytes/5/int64(n), bucketBuffer)), bufferLeast) / digestBytes * digestBytes
	return &buckets{fs: o.FS, dir: o.Dir, limit: limit, fold: fold, checkSpace: o.checkSpace, all: make([]bucket, n)}
}

// Clean removes what an earlier run left in dir.
func Clean(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, name := range names {
		err = errors.Join(err, fsys.Remove(path.Join(dir, name)))
	}
	if err != nil {
		return fmt.Errorf("verify: %s: %w", dir, err)
	}
	return nil
}

func (b *buckets) name(i int) string {
	return path.Join(b.dir, fmt.Sprintf("%d-%04d.digests", b.round, i))
}

// add adds one digest.
func (b *buckets) add(d *digest) error { return b.addWith(d, nil) }

// addWith adds a digest, and the result of totals.encode.
func (b *buckets) addWith(d *digest, values []byte) error {
	i, _ := bits.Mul64(d.key[0], uint64(len(b.all)))
	k := &b.all[i]
	b.added++
	k.buffer = append(d.appendTo(k.buffer), values...)
	if len(k.buffer) < b.limit {
		return nil
	}
	return b.spill(int(i))
}

func (b *buckets) spill(i int) (err error) {
	k := &b.all[i]
	if err := b.checkSpace(int64(len(k.buffer))); err != nil { // the plan was an estimate, and others write too
		return err
	}
	if k.file == nil {
		if err := b.fs.MkdirAll(b.dir); err != nil {
			return fmt.Errorf("verify: %s: %w", b.dir, err)
		}
		if k.file, err = b.fs.Create(b.name(i)); err != nil {
			return fmt.Errorf("verify: %s: %w", b.name(i), err)
		}
	}
	if _, err := k.file.WriteAt(k.buffer, k.size); err != nil {
		return fmt.Errorf("verify: %s: %w", b.name(i), err)
	}
	k.size += int64(len(k.buffer))
	b.spills += int64(len(k.buffer))
	k.buffer = k.buffer[:0]
	return nil
}

// load returns the digests of bucket i, sorted by key, part, kind, source and offset, and removes
// its file. It reuses the memory of list.
func (b *buckets) load(i int, list []digest) ([]digest, error) {
	k := &b.all[i]
	list = list[:0]
	folded := 0 // digests of list that are sorted and folded
	in := bufio.NewReaderSize(io.MultiReader(io.NewSectionReader(k.file, 0, k.size), bytes.NewReader(k.buffer)), min(b.limit, pageBytes))
	if b.totals != nil {
		clear(b.totals.tallies)
	}
	for at, end := int64(0), k.size+int64(len(k.buffer)); at < end; {
		d, n, err := b.read(in)
		if err != nil {
			return nil, fmt.Errorf("verify: %s at %d: %w", b.name(i), at, err)
		}
		list, at = append(list, d), at+int64(n)
		if b.fold && len(list) > 2*folded+1<<16 { // a key with many records must not fill the memory
			list = fold(list)
			folded = len(list)
		}
	}
	k.buffer = nil
	sortDigests(list)
	return list, b.drop(i)
}

// read reads a digest, and passes its values to the totals. It returns the size of both.
func (b *buckets) read(in *bufio.Reader) (d digest, size int, err error) {
	if err := b.fill(in, digestBytes); err != nil {
		return d, 0, err
	}
	d = parseDigest(b.scratch)
	if b.totals == nil || !d.hasValues() {
		return d, digestBytes, nil
	}
	if err := b.fill(in, lengthBytes); err != nil {
		return d, 0, err
	}
	if err := b.fill(in, int(binary.LittleEndian.Uint32(b.scratch))); err != nil {
		return d, 0, err
	}
	b.totals.take(&d, b.scratch)
	return d, digestBytes + lengthBytes + len(b.scratch), nil
}

// fill reads n bytes into b.scratch.
func (b *buckets) fill(in *bufio.Reader, n int) error {
	b.scratch = slices.Grow(b.scratch[:0], n)[:n]
	_, err := io.ReadFull(in, b.scratch)
	return err
}

// sortDigests is stable, because the rows of a batch have the same offset and may have the same key.
func sortDigests(list []digest) {
	for i := range list {
		list[i].order = uint32(i)
	}
	slices.SortFunc(list, func(a, b digest) int {
		switch {
		case a.key[0] != b.key[0]:
			return cmp.Compare(a.key[0], b.key[0])
		case a.key[1] != b.key[1]:
			return cmp.Compare(a.key[1], b.key[1])
		}
		return cmp.Or(cmp.Compare(a.part, b.part), cmp.Compare(a.kind, b.kind), cmp.Compare(a.source, b.source),
			cmp.Compare(a.offset, b.offset), cmp.Compare(a.order, b.order))
	})
	for i := range list {
		list[i].order = 0
	}
}

// fold drops records that others of the same source supersede: all but the last of consecutive
// upserts, and all but the first of inserts. It keeps open records, which may or may not have been
// applied.
func fold(list []digest) []digest {
	sortDigests(list)
	out := list[:0]
	for _, d := range list {
		if foldsTime(out, d) {
			out[len(out)-1] = d
			continue
		}
		if n := len(out); n > 0 && d.kind >= olderKind && d == out[n-1] {
			continue
		}
		if n := len(out); n > 0 && d.part > 0 && d.op != batch.Insert && out[n-1].op == batch.Insert && d.follows(&out[n-1]) {
			out = out[:n-1] // it kept a column that d sets
		}
		if n := len(out); n > 0 && d.follows(&out[n-1]) && (out[n-1].op == batch.Insert) == (d.op == batch.Insert) {
			if d.op != batch.Insert || d.part > 0 { // a truncation may lie between two that keep a column
				out[n-1] = d
			}
			continue
		}
		out = append(out, d)
	}
	return out
}

// follows reports whether two sorted digests are applied records of one source that may be folded.
func (d *digest) follows(last *digest) bool {
	return d.kind == recordKind && last.kind == recordKind && !d.open && !last.open &&
		last.key == d.key && last.part == d.part && last.source == d.source && versionsFold(last, d)
}

func (b *buckets) drop(i int) error {
	k := &b.all[i]
	if k.file == nil {
		return nil
	}
	err := errors.Join(k.file.Close(), b.fs.Remove(b.name(i)))
	k.file = nil
	return err
}

// close removes all files.
func (b *buckets) close() error {
	var errs []error
	for i := range b.all {
		errs = append(errs, b.drop(i))
	}
	return errors.Join(errs...)
}
