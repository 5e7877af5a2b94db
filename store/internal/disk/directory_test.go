package disk

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// openWith returns the Directory of a tablet that has these empty files.
func openWith(t *testing.T, names ...string) (*Directory, vfs.FS) {
	t.Helper()
	fsys := vfs.NewMem()
	if err := vfs.MakeDir(fsys, "d"); err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if err := vfs.ReplaceFile(fsys, "d/"+name, nil); err != nil {
			t.Fatal(err)
		}
	}
	d := NewDirectory()
	d.Open("d")
	return d, fsys
}

// wantAfterSweep sweeps while the command at index 9 is writing, and compares the remaining files.
func wantAfterSweep(t *testing.T, d *Directory, fsys vfs.FS, want ...string) {
	t.Helper()
	if _, err := d.SweepLocked(fsys, func(index uint64) bool { return index == 9 }); err != nil {
		t.Fatal(err)
	}
	got, _ := fsys.List("d")
	slices.Sort(got)
	if !slices.Equal(got, want) {
		t.Fatalf("got the files %v, want %v", got, want)
	}
}

func TestSweepDeletesOnlyWhatNothingNames(t *testing.T) {
	d, fsys := openWith(t, "1.keys", "2.keys", "3.keys", "9.flush.keys", "manifest")

	// Before a manifest is known, any file may be needed.
	wantAfterSweep(t, d, fsys, "1.keys", "2.keys", "3.keys", "9.flush.keys", "manifest")

	d.Use("2.keys")
	d.List(map[string]manifest.File{"1.keys": {}}, nil)
	wantAfterSweep(t, d, fsys, "1.keys", "2.keys", "9.flush.keys", "manifest")

	d.Release("2.keys")
	if !d.IsDirty() {
		t.Error("the release of an unlisted file has not requested a sweep")
	}
	wantAfterSweep(t, d, fsys, "1.keys", "9.flush.keys", "manifest")
}

// If the write of a manifest fails, a restart may find either that one or the previous one.
func TestFailedManifestKeepsTheFilesOfBoth(t *testing.T) {
	d, fsys := openWith(t, "1.keys", "2.keys")
	d.List(map[string]manifest.File{"1.keys": {}}, nil)
	d.List(map[string]manifest.File{"2.keys": {}}, errors.New("broken disk"))
	wantAfterSweep(t, d, fsys, "1.keys", "2.keys")

	d.List(map[string]manifest.File{"2.keys": {}}, nil)
	wantAfterSweep(t, d, fsys, "2.keys")
}

func TestLeaseLastsWhileItsCopyAdvances(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, fsys := openWith(t, "1.keys")
		d.List(map[string]manifest.File{}, nil)
		d.LeaseCopy(map[string]manifest.File{"1.keys": {}})

		time.Sleep(CopyLease * 2 / 3)
		_, leased, extend := d.OpenLeased("1.keys", false)
		if !leased {
			t.Fatal("the lease lacks its file")
		}
		extend()
		time.Sleep(CopyLease * 2 / 3)
		d.EndExpiredLeases()
		wantAfterSweep(t, d, fsys, "1.keys")

		time.Sleep(CopyLease)
		d.EndExpiredLeases()
		wantAfterSweep(t, d, fsys)
	})
}
