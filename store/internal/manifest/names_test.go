package manifest

import (
	"path"
	"testing"

	"nyala/store/rowset"
)

// A name is accepted only in the form that an upload gives it, because a sweep deletes by name.
func FuzzObjectName(f *testing.F) {
	f.Add(path.Base(Added{ID: 7}.LocationsIn("")[0]))
	f.Add(path.Base(Added{ID: OutputID(9, 3)}.LocationsIn("")[1]))
	f.Fuzz(func(t *testing.T, name string) {
		if id, ok := ParseObjectName(name); ok && len(name) != len(BaseName(id))+1+2*len(rowset.Hash{})+len(path.Ext(name)) {
			t.Fatalf("%q is taken for an object of rowset %d", name, id)
		}
	})
}
