package catalog

import (
	"testing"

	"nyala/store/vfs"
)

// TestSetAsideFileIsUsedIfBetter opens a directory with a set-aside file, beside each kind of catalog.
func TestSetAsideFileIsUsedIfBetter(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	file := func(index uint64, format int) []byte {
		m, err := parseImage(bytesOf(t, r.Catalog))
		if err != nil {
			t.Fatal(err)
		}
		m.durable.Index, m.state.Format = index, format
		b, err := m.encode()
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	aside := file(100, NewestFormat)
	for name, c := range map[string]struct {
		catalog, aside []byte
		want           uint64
	}{
		"missing":                     {nil, aside, 100},
		"damaged":                     {aside[:60], aside, 100},
		"behind":                      {file(90, NewestFormat), aside, 100},
		"rebuilt by an older release": {file(110, 5), aside, 100},
		"ahead":                       {file(110, NewestFormat), aside, 110},
		"the set-aside one damaged":   {nil, aside[:60], 0},
	} {
		mem := vfs.NewMem()
		err := mem.MkdirAll("d")
		for file, b := range map[string][]byte{"d/" + File: c.catalog, "d/" + File + DamagedSuffix: c.aside} {
			if err == nil && b != nil {
				err = vfs.ReplaceFile(mem, file, b)
			}
		}
		if err != nil {
			t.Fatal(err)
		}
		if opened, err := Open(Options{FS: mem, Dir: "d"}); err != nil || opened.Durable().Index != c.want {
			t.Errorf("%s: got %+v, %v, want index %d", name, opened, err, c.want)
		}
	}
}
