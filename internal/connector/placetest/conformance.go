package placetest

// The test that every kind of Place must pass.

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"nyala/connector/export/place"
)

// LargeBytes is more than any Place buffers of an upload.
const LargeBytes = 9 << 20

// Content returns bytes that do not repeat.
func Content(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // it never fails
	return data
}

// Conforms tests an empty Place.
func Conforms(t *testing.T, p place.Place) {
	c := conformance{t, p}
	c.missingFiles()
	c.unusualNames()
	c.exclusiveCreation()
	c.largeFile()
	c.listingAndSweeping()
	c.replacement()
}

type conformance struct {
	*testing.T
	p place.Place
}

func (c conformance) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c conformance) wantContent(name string, want []byte) {
	c.Helper()
	if got, err := place.Read(c.Context(), c.p, name); err != nil || !bytes.Equal(got, want) {
		c.Errorf("%s has %d bytes, %.20q (%v), want %d bytes, %.20q", name, len(got), got, err, len(want), want)
	}
}

// wantFiles also finds unfinished uploads.
func (c conformance) wantFiles(dir string, want ...string) {
	c.Helper()
	entries, err := place.Walk(c.Context(), c.p, dir, 1)
	var got []string
	for _, e := range entries {
		got = append(got, e.Name)
	}
	slices.Sort(got)
	if err != nil || !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		c.Errorf("%s has %q (%v), want %q", dir, got, err, want)
	}
}

func (c conformance) wantMissing(name string) {
	c.Helper()
	_, _, openErr := c.p.Open(c.Context(), name)
	_, readErr := place.Read(c.Context(), c.p, name)
	_, streamErr := place.Stream(c.Context(), c.p, name, 0)
	for _, err := range []error{openErr, readErr, streamErr} {
		if !errors.Is(err, fs.ErrNotExist) {
			c.Errorf("reading %s: got %v, want that it does not exist", name, err)
		}
	}
}

func (c conformance) missingFiles() {
	c.wantMissing("nowhere/file")
	c.wantFiles("nowhere")
	c.must(c.p.Sweep(c.Context(), "nowhere", func(string) bool { return true }))
	c.must(place.RemoveDir(c.Context(), c.p, "nowhere"))
}

func (c conformance) unusualNames() {
	const dir = "names/dt=2027-01-04 10+1%20;é"
	names := []string{"a b", "a+b", "a%20b", "100%", "a=b&c", "a;b", "a?b#c", "a,b", "{a}[b]*", "größe 日本"}
	for _, name := range names {
		c.must(c.p.Put(c.Context(), dir+"/"+name, []byte(name)))
	}
	c.wantFiles(dir, names...)
	for _, name := range names {
		c.wantContent(dir+"/"+name, []byte(name))
	}
	c.must(c.p.Sweep(c.Context(), dir, func(string) bool { return true }))
	c.wantFiles(dir)
}

func (c conformance) exclusiveCreation() {
	outcomes := make([]error, 4)
	var writers sync.WaitGroup
	for i := range outcomes {
		writers.Go(func() { outcomes[i] = c.p.PutNew(c.Context(), "new/file", []byte{byte(i)}) })
	}
	writers.Wait()

	winner := slices.Index(outcomes, nil)
	if winner < 0 || slices.Contains(outcomes[winner+1:], nil) {
		c.Fatalf("want one successful PutNew, got %v", outcomes)
	}
	if err := c.p.PutNew(c.Context(), "new/file", []byte("late")); !errors.Is(err, fs.ErrExist) {
		c.Errorf("a later PutNew: got %v, want that the file exists", err)
	}
	c.wantContent("new/file", []byte{byte(winner)})
	c.wantFiles("new", "file")

	c.must(c.p.Put(c.Context(), "new/file", nil))
	c.wantContent("new/file", nil)
}

func (c conformance) largeFile() {
	ctx, data := c.Context(), Content(LargeBytes)
	upload, err := c.p.Create(ctx, "large/file")
	c.must(err)
	for part := range slices.Chunk(data, 700_001) {
		_, err = upload.Write(part)
		c.must(err)
	}
	c.wantMissing("large/file")
	c.must(upload.Commit())
	c.wantContent("large/file", data)

	// Each way to read a part of the file returns the same bytes.
	const offset = LargeBytes - 300_000
	file, size, err := c.p.Open(ctx, "large/file")
	c.must(err)
	opened, err := io.ReadAll(io.NewSectionReader(file, offset, size-offset))
	c.must(errors.Join(err, file.Close()))
	stream, err := place.Stream(ctx, c.p, "large/file", offset)
	c.must(err)
	streamed, err := io.ReadAll(stream)
	c.must(errors.Join(err, stream.Close()))
	ranged := make([]byte, LargeBytes-offset)
	c.must(place.ReadRange(ctx, c.p, "large/file", offset, ranged[:10], ranged[10:]))
	for i, got := range [][]byte{opened, streamed, ranged} {
		if !bytes.Equal(got, data[offset:]) {
			c.Errorf("way %d to read the end of a file returns other bytes", i+1)
		}
	}
	if err := place.ReadRange(ctx, c.p, "large/file", LargeBytes-1, make([]byte, 2)); !errors.Is(err, place.ErrShort) {
		c.Errorf("a range beyond the end: got %v", err)
	}

	upload, err = c.p.Create(ctx, "large/aborted")
	c.must(err)
	_, err = upload.Write(data)
	c.must(errors.Join(err, upload.Abort()))
	c.wantMissing("large/aborted")

	// A server may still be working on the aborted request, and create its temporary file only later.
	for range 100 {
		c.must(c.p.(place.Aborter).AbortUploads(ctx, "large", func(string) bool { return true }))
		entries, err := place.Walk(ctx, c.p, "large", 1)
		c.must(err)
		if slices.ContainsFunc(entries, func(e place.Entry) bool { return e.Unfinished }) {
			continue
		}
		if len(entries) != 1 {
			c.Errorf("got %+v, want only the committed file", entries)
		}
		return
	}
	c.Error("an aborted upload stays")
}

func (c conformance) listingAndSweeping() {
	ctx, sizes := c.Context(), map[string]int64{}
	for i := range 7 {
		name := fmt.Sprint("file-", i)
		sizes[name] = int64(i)
		c.must(place.Write(ctx, c.p, "many/"+name, bytes.NewReader(make([]byte, i))))
	}
	names, err := c.p.List(ctx, "many")
	slices.Sort(names)
	if err != nil || !slices.Equal(names, slices.Sorted(maps.Keys(sizes))) {
		c.Errorf("got the names %q, %v", names, err)
	}
	if got, err := place.Sizes(ctx, c.p, "many"); err != nil || !maps.Equal(got, sizes) {
		c.Errorf("got the sizes %v, %v", got, err)
	}

	c.must(c.p.Put(ctx, "many/below/file", nil))
	c.must(c.p.Sweep(ctx, "many", func(name string) bool { _, listed := sizes[name]; return listed && name != "file-3" }))
	c.must(place.RemoveDir(ctx, c.p, "many/below"))
	c.wantFiles("many", "below/file", "file-3")

	c.must(c.p.Sweep(ctx, "many/below", func(string) bool { return true }))
	c.must(place.RemoveDir(ctx, c.p, "many/below"))
	if names, err := c.p.List(ctx, "many"); err != nil || !slices.Equal(names, []string{"file-3"}) {
		c.Errorf("after the removal of a directory, got the names %q, %v", names, err)
	}
}

func (c conformance) replacement() {
	const name = "replaced/file"
	replace := func(content string, allowed func() error) error {
		upload, err := place.Replace(c.Context(), c.p, name, allowed)
		c.must(err)
		_, err = io.WriteString(upload, content)
		c.must(err)
		return upload.Commit()
	}
	always := func() error { return nil }

	// A writer stalls after its check, and its successor writes the file: first a new one, then an old one.
	for _, content := range []string{"first", "second"} {
		if err := replace("stale", func() error { c.must(replace(content, always)); return nil }); err == nil {
			c.Errorf("a stalled writer has replaced the %s file of its successor", content)
		}
		c.wantContent(name, []byte(content))
	}

	fenced := errors.New("fenced")
	if err := replace("forbidden", func() error { return fenced }); !errors.Is(err, fenced) {
		c.Errorf("a replacement that is not allowed: got %v", err)
	}
	c.wantContent(name, []byte("second"))
	c.wantFiles("replaced", "file")
}
