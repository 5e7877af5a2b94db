package vfs

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPrivateFilesHaveMode0600(t *testing.T) {
	fs, dir := PrivateOS(), t.TempDir()
	for name, open := range map[string]func(string) (File, error){
		"created": fs.Create, "opened": fs.OpenFile, "direct": fs.(DirectFS).OpenDirect, "old": fs.Open,
	} {
		file := filepath.Join(dir, name)
		if name == "old" || name == "direct" {
			if err := os.WriteFile(file, nil, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		f, err := open(file)
		if err != nil {
			t.Fatal(err)
		}
		f.Close()
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
			t.Errorf("%s: got %v, %v, want mode 0600", name, info.Mode(), err)
		}
	}
}
