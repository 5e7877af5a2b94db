package main

import (
	"io/fs"
	"os"
	"path"
	"testing"
)

func TestEveryPageIsEmbedded(t *testing.T) {
	err := fs.WalkDir(os.DirFS("."), "docs", func(name string, _ fs.DirEntry, err error) error {
		if err == nil && (path.Ext(name) == ".md" || name == "docs/moved.txt") {
			_, err = fs.Stat(manual, name)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
