package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// changingTablet holds the inputs of a manifest, and changes them randomly.
type changingTablet struct {
	rng   *rand.Rand
	m     manifest
	disks []*diskRowSet
	now   Timestamp
	ids   uint64
}

func newChangingTablet(rng *rand.Rand) *changingTablet {
	return &changingTablet{rng: rng, m: *emptyManifest(Spec{ID: 3, Schema: pairSchema()}), now: 1000}
}

func (c *changingTablet) rowset() *diskRowSet {
	c.ids++
	d := &diskRowSet{manifestRowSet: newManifestRowSet(added{id: c.ids, rows: 1 + c.rng.Uint64N(9000),
		parquet: file{size: c.rng.Int64N(1e6)}})}
	d.parquet.hash = rowset.HashOf([]byte{byte(c.ids)})
	return d
}

func (c *changingTablet) deleteRows(most int) {
	for range c.rng.IntN(most) * min(1, len(c.disks)) {
		c.now += c.rng.Int64N(3)
		d := c.disks[c.rng.IntN(len(c.disks))]
		d.recent.Set(uint32(c.rng.Uint64N(d.rows)), c.now)
	}
}

// change deletes rows, adds and removes rowsets, and advances the manifest, but not all the way.
func (c *changingTablet) change() {
	c.deleteRows(1 << c.rng.IntN(12))
	c.now++
	c.m.timestamp = c.now
	c.m.durable.Index++
	c.m.freeze = c.m.durable.Index - c.rng.Uint64N(2)
	c.m.ledger.Advance(offsets.Segment{Source: offsets.Source{Connector: "c"}, Range: offsets.Range{Next: c.now}})
	c.now++
	c.disks = slices.Clone(c.disks)
	if c.rng.IntN(2) == 0 {
		c.disks = append(c.disks, c.rowset())
	}
	if n := len(c.disks); n > 1 && c.rng.IntN(4) == 0 {
		c.disks = slices.DeleteFunc(c.disks, func(*diskRowSet) bool { return c.rng.IntN(2) == 0 })
		merged := c.rowset()
		for range c.rng.IntN(200) {
			merged.recent.Set(uint32(c.rng.Uint64N(merged.rows)), 1+c.rng.Int64N(c.m.timestamp))
		}
		c.disks = append(c.disks, merged)
	}
	c.deleteRows(100)
}

func (c *changingTablet) body() []byte { return c.m.withRowSets(c.disks).appendTo(nil) }

// After any crash, even during a write, a file of deltas yields the same manifest as a file of full
// manifests would.
func TestManifestChanges(t *testing.T) {
	broken := errors.New("broken disk")
	changes, fulls := 0, 0
	for seed := range uint64(25) {
		rng := rand.New(rand.NewPCG(seed, 5))
		c := newChangingTablet(rng)
		mem := vfs.NewMem()
		if err := vfs.MakeDir(mem, "d"); err != nil {
			t.Fatal(err)
		}
		faulty := vfs.NewFaulty(mem)
		f := &manifestFile{fs: faulty, name: "d/manifest", reached: func(Point) {}, changes: func() bool { return true }}
		var perhaps [][]byte // acceptable results: the last successful add, and the failed ones since
		for step := range 40 {
			c.change()
			repairFiles := func() {}
			if step > 0 && rng.IntN(6) == 0 {
				repairFiles = faulty.Add(vfs.Rule{After: rng.IntN(7), Err: broken, Short: rng.IntN(3000)})
			}
			size := f.size
			var err error
			if rng.IntN(12) == 0 {
				body := c.body()
				m, perr := parseManifest(body)
				if perr != nil {
					t.Fatal(perr)
				}
				err = f.install(m, body)
			} else {
				err = f.add(c.m.withRowSets(c.disks))
			}
			repairFiles()
			if err == nil {
				perhaps = nil
				if f.size > size && size > 0 {
					changes++
				} else {
					fulls++
				}
			}
			perhaps = append(perhaps, c.body())
			if err == nil && rng.IntN(5) > 0 {
				continue
			}
			if err != nil && rng.IntN(2) == 0 {
				continue // retry
			}
			mem = mem.Crash(rng, []float64{0, 0.5, 1}[rng.IntN(3)])
			faulty = vfs.NewFaulty(mem)
			var m *manifest
			if f, m, err = openManifest(faulty, "d"); err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
			f.reached, f.changes = func(Point) {}, func() bool { return true }
			got := m.written()
			if !slices.ContainsFunc(perhaps, func(b []byte) bool { return bytes.Equal(b, got) }) {
				t.Fatalf("seed %d, step %d: got\n%swant one of %d, the last:\n%s",
					seed, step, m, len(perhaps), DumpManifest(perhaps[len(perhaps)-1]))
			}
			perhaps = [][]byte{got}
		}
	}
	if changes < 200 || fulls < 50 {
		t.Errorf("%d deltas, %d full manifests", changes, fulls)
	}
}

// A node writes full manifests while it may still be rolled back to a release that rejects deltas.
func TestManifestOfAnOlderCluster(t *testing.T) {
	for _, known := range []bool{false, true} {
		mem := vfs.NewMem()
		s := newSingle(t, mem)
		s.manifest.changes = func() bool { return known }
		for i := range int64(5) {
			s.apply(pairs(batch.Upsert, 1, i), 0)
			s.flush(0)
		}
		last, m, err := readManifest(mem, "d/3")
		if err != nil || m.durable.Index != s.Durable().Index || (len(last.bodies) == 1) == known {
			t.Fatalf("changes known: %v: %d records are needed for %s %v", known, len(last.bodies), m, err)
		}
		if _, err := parseManifest(last.bodies[len(last.bodies)-1]); known &&
			!strings.Contains(fmt.Sprint(err), "version 100, want at most 7") {
			t.Errorf("as a full manifest: %v", err)
		}
	}
}

// A manifest file that listed many dead rows is rewritten once their rowsets are removed.
func TestManifestShrinksAfterCompaction(t *testing.T) {
	c := newChangingTablet(rand.New(rand.NewPCG(1, 5)))
	mem := vfs.NewMem()
	f := &manifestFile{fs: mem, name: "manifest", reached: func(Point) {}, changes: func() bool { return true }}
	for range 40 {
		c.disks = append(c.disks, c.rowset())
		c.deleteRows(20000)
		c.m.timestamp = c.now
		if err := f.add(c.m.withRowSets(c.disks)); err != nil {
			t.Fatal(err)
		}
	}
	long := f.size
	c.disks = []*diskRowSet{c.rowset()}
	for range 2 {
		if err := f.add(c.m.withRowSets(c.disks)); err != nil {
			t.Fatal(err)
		}
	}
	if f.size > manifestGrowth || long < 3*manifestGrowth {
		t.Errorf("the file has %d bytes after merges, and had %d before, want at most %d, and more than three times that",
			f.size, long, manifestGrowth)
	}
}
