package manifest

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/offsets"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// changingTablet holds the inputs of a manifest, and changes them randomly.
type changingTablet struct {
	rng   *rand.Rand
	m     Manifest
	disks []Listing
	now   Timestamp
	ids   uint64
}

func newChangingTablet(rng *rand.Rand) *changingTablet {
	return &changingTablet{rng: rng, m: *emptyOf(3), now: 1000}
}

func (c *changingTablet) rowset() Listing {
	c.ids++
	d := NewListing(Added{ID: c.ids, Rows: 1 + c.rng.Uint64N(9000),
		Parquet: File{Size: c.rng.Int64N(1e6)}})
	d.Parquet.Hash = rowset.HashOf([]byte{byte(c.ids)})
	return d
}

func (c *changingTablet) deleteRows(most int) {
	for range c.rng.IntN(most) * min(1, len(c.disks)) {
		c.now += c.rng.Int64N(3)
		d := c.disks[c.rng.IntN(len(c.disks))]
		d.Recent.Set(uint32(c.rng.Uint64N(d.Rows)), c.now)
	}
}

// change deletes rows, adds and removes rowsets, and advances the manifest, but not all the way.
func (c *changingTablet) change() {
	c.deleteRows(1 << c.rng.IntN(12))
	c.now++
	c.m.Timestamp = c.now
	c.m.Durable.Index++
	c.m.Freeze = c.m.Durable.Index - c.rng.Uint64N(2)
	c.m.Ledger.Advance(offsets.Segment{Source: offsets.Source{Connector: "c"}, Range: offsets.Range{Next: c.now}})
	c.now++
	c.disks = slices.Clone(c.disks)
	if c.rng.IntN(2) == 0 {
		c.disks = append(c.disks, c.rowset())
	}
	if n := len(c.disks); n > 1 && c.rng.IntN(4) == 0 {
		c.disks = slices.DeleteFunc(c.disks, func(Listing) bool { return c.rng.IntN(2) == 0 })
		merged := c.rowset()
		for range c.rng.IntN(200) {
			merged.Recent.Set(uint32(c.rng.Uint64N(merged.Rows)), 1+c.rng.Int64N(c.m.Timestamp))
		}
		c.disks = append(c.disks, merged)
	}
	c.deleteRows(100)
}

func (c *changingTablet) manifest() *Manifest {
	m := c.m
	m.RowSets = c.disks
	return &m
}

func (c *changingTablet) body() []byte { return c.manifest().AppendTo(nil) }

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
		f := &Writer{fs: faulty, name: "d/manifest", reached: ignoreStep}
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
				m, perr := Parse(body)
				if perr != nil {
					t.Fatal(perr)
				}
				err = f.Install(m, body)
			} else {
				err = f.Add(c.manifest())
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
			var m *Manifest
			if f, m, err = Open(faulty, "d", ignoreStep); err != nil {
				t.Fatalf("seed %d, step %d: %v", seed, step, err)
			}
			got := m.written()
			if !slices.ContainsFunc(perhaps, func(b []byte) bool { return bytes.Equal(b, got) }) {
				t.Fatalf("seed %d, step %d: got\n%swant one of %d, the last:\n%s",
					seed, step, m, len(perhaps), dump(perhaps[len(perhaps)-1]))
			}
			perhaps = [][]byte{got}
		}
	}
	if changes < 200 || fulls < 50 {
		t.Errorf("%d deltas, %d full manifests", changes, fulls)
	}
}

// A manifest file that listed many dead rows is rewritten once their rowsets are removed.
func TestManifestShrinksAfterCompaction(t *testing.T) {
	c := newChangingTablet(rand.New(rand.NewPCG(1, 5)))
	mem := vfs.NewMem()
	f := &Writer{fs: mem, name: "manifest", reached: ignoreStep}
	for range 40 {
		c.disks = append(c.disks, c.rowset())
		c.deleteRows(20000)
		c.m.Timestamp = c.now
		if err := f.Add(c.manifest()); err != nil {
			t.Fatal(err)
		}
	}
	long := f.size
	c.disks = []Listing{c.rowset()}
	for range 2 {
		if err := f.Add(c.manifest()); err != nil {
			t.Fatal(err)
		}
	}
	if f.size > manifestGrowth || long < 3*manifestGrowth {
		t.Errorf("the file has %d bytes after merges, and had %d before, want at most %d, and more than three times that",
			f.size, long, manifestGrowth)
	}
}

// A long manifest file is rewritten as one record. A torn tail is ignored and replaced.
func TestManifestFileGrows(t *testing.T) {
	mem := vfs.NewMem()
	if err := mem.MkdirAll("d"); err != nil {
		t.Fatal(err)
	}
	f := &Writer{fs: mem, name: "d/manifest", reached: ignoreStep}
	m := emptyOf(3)
	most := int64(0)
	for i := range 3000 {
		m.Durable.Index, m.Freeze = uint64(i), uint64(i)
		if err := f.Add(m); err != nil {
			t.Fatal(err)
		}
		most = max(most, f.size)
	}
	if most > 2*manifestGrowth || most < manifestGrowth/2 {
		t.Errorf("the file grew to %d bytes", most)
	}
	h, err := mem.OpenFile("d/manifest")
	if err != nil {
		t.Fatal(err)
	}
	torn := manifestRecord(manifestMagic, f.seq+1, m.AppendTo(nil))
	if _, err := h.WriteAt(torn[:len(torn)-20], f.size); err != nil {
		t.Fatal(err)
	}
	g, got, err := Open(mem, "d", ignoreStep)
	if err != nil || got.Durable.Index != 2999 {
		t.Fatal(got, err)
	}
	m.Durable.Index = 5000
	if err := g.Add(m); err != nil {
		t.Fatal(err)
	}
	if _, got, err = Open(mem, "d", ignoreStep); err != nil || got.Durable.Index != 5000 {
		t.Fatal(got, err)
	}
}
