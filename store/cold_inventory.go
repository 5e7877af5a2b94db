package store

// Tells which objects in cold storage a replica needs, or may still need.

import (
	"path"
	"slices"
	"strings"

	"nyala/store/internal/cold"
	"nyala/store/internal/manifest"
)

// Inventory describes the rowsets of a replica's durable manifest.
//
// It proves that an object is garbage only together with those of all other replicas, because a replica may
// sleep before it has executed a compaction. And it proves nothing until the replica's log begins after
// Executed: Restore and Repair accept an older manifest as long as the log can bring it up to date, and that
// manifest may list the object again. test/models has both counterexamples.
type Inventory struct {
	Durable  uint64 `json:"durable"`  // every rowset up to this index has been in a manifest
	Executed uint64 `json:"executed"` // the last entry that the manifest depends on
	// Closed and Wakes are as in Tablet.Closed, as of Durable.
	Closed bool   `json:"closed,omitempty"`
	Wakes  uint32 `json:"wakes,omitempty"`

	Cold []ColdFile `json:"cold,omitempty"`
	// Warm has the names that the files of the other rowsets would have. They may be uploaded already.
	Warm []string `json:"warm,omitempty"`
	// InUse has the ids of replaced cold rowsets that a scan, an engine or a backup still reads.
	InUse []uint64 `json:"inUse,omitempty"`
}

// Inventory reads no file.
func (t *Tablet) Inventory() (Inventory, error) {
	s := t.stateNow()
	if s.failed != nil {
		return Inventory{}, s.failed
	}
	out := Inventory{Durable: s.durable.Index, Executed: max(s.durable.Index, s.committed)}
	out.Closed, out.Wakes = s.saved.Closed != 0, s.saved.Wakes
	for _, d := range s.disks {
		if d.IsCold() {
			files := coldFilesOf(d.Added, d.Cold.Directory)
			out.Cold = append(out.Cold, files[:]...)
			continue
		}
		for _, location := range d.LocationsIn("") {
			out.Warm = append(out.Warm, path.Base(location))
		}
	}
	for _, name := range t.files.UsedNames() {
		base, isStub := strings.CutSuffix(name, cold.StubSuffix)
		if _, listed := s.files[name]; isStub && !listed {
			id, _ := manifest.ParseBaseName(base)
			out.InUse = append(out.InUse, id)
		}
	}
	return out, nil
}

// HasReplaced reports whether an object belongs to a rowset that the replica has had, and no longer needs.
// It is false for a rowset that the replica has yet to get.
func (i *Inventory) HasReplaced(name string) bool {
	id, _ := manifest.ParseObjectName(name)
	return i.HasHad(name) && !slices.Contains(i.InUse, id)
}

// HasHad is HasReplaced, except that a reader may still use the rowset.
func (i *Inventory) HasHad(name string) bool {
	id, ok := manifest.ParseObjectName(name)
	return ok && manifest.LogIndexOf(id) <= i.Durable && !i.Lists(name)
}

// IsAhead reports whether an object belongs to a rowset from an entry that the replica has not executed.
func (i *Inventory) IsAhead(name string) bool {
	id, _ := manifest.ParseObjectName(name)
	return manifest.LogIndexOf(id) > i.Executed
}

// Lists reports whether an object belongs to one of the replica's rowsets.
func (i *Inventory) Lists(name string) bool {
	return slices.Contains(i.Warm, name) || slices.ContainsFunc(i.Cold, func(f ColdFile) bool { return path.Base(f.Location) == name })
}

// RejectsOffloads reports whether the replica has executed every Offload that is valid up to a wake.
func (i *Inventory) RejectsOffloads(wakes uint32) bool {
	return i.Wakes > wakes || (i.Wakes == wakes && i.Closed)
}
