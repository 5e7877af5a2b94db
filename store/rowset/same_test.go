package rowset

import (
	"testing"

	"nyala/store/vfs"
)

// TestSameRows compares files with the same rows but different compression and layout, and files
// with different rows.
func TestSameRows(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	fsys, s := vfs.NewMem(), everyType()
	write(t, fsys, "a", s, modelRows(t, seeded(4), s, 6000), Options{})
	write(t, fsys, "b", s, modelRows(t, seeded(4), s, 6000), Options{Level: levelNone})
	write(t, fsys, "c", s, modelRows(t, seeded(5), s, 6000), Options{})
	for other, want := range map[string]bool{"a": true, "b": true, "c": false} {
		if same, err := SameRows(fsys, "a", other); err != nil || same != want {
			t.Errorf("%s: got %v and %v, want %v", other, same, err, want)
		}
	}
	if _, err := SameRows(fsys, "a", "nothing"); err == nil {
		t.Error("got no error for files that are not there")
	}
}
