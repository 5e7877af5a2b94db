package disks

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"nyala/store/vfs"
)

func TestDisksOfOthersAreRejected(t *testing.T) {
	root := t.TempDir()
	at := func(name string) string { return filepath.Join(root, name) }
	open := func(owner string, dirs ...string) error {
		_, err := Open(Options{FS: vfs.OS(), Data: root, Dirs: dirs, Owner: owner, Logger: slog.New(slog.DiscardHandler)})
		return err
	}
	err := errors.Join(open("n1", at("a"), root), os.Symlink(at("a"), at("link")), os.MkdirAll(at("old/tablets"), 0o755),
		os.WriteFile(at("file"), nil, 0o644))
	if err != nil {
		t.Fatal(err)
	}
	for name, err := range map[string]error{
		"another node's":          open("n2", at("a")),
		"two names of one":        open("n1", at("a"), at("link")),
		"a node's data directory": open("n1", at("old")),
	} {
		if !errors.Is(err, errNotOurs) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	if err := open("n1", at("a"), at("file/b")); err != nil {
		t.Errorf("one disk of two does not work: got %v", err)
	}
	if err := open("n1", at("file/b")); err == nil {
		t.Error("no disk works: got no error")
	}
}
