// Package folderstest reads an export with format: parquet as a downstream job would, for tests. It knows
// only what the manual says about the folders, and nothing of the export's index.
//
// It has no goroutines and no locks.
package folderstest

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"nyala/connector/export/place"
	"nyala/connector/internal/parquetout"
	"nyala/store/schema"
	"nyala/tools/exported"
)

// Marker is the content of _SUCCESS.
type Marker struct {
	PeriodStart     time.Time `json:"period_start"`
	PeriodEnd       time.Time `json:"period_end"`
	CompleteThrough time.Time `json:"complete_through"`
	Version         int       `json:"version"`
	Timestamp       int64     `json:"timestamp"`
	Rows            int       `json:"rows"`
	Files           []File    `json:"files"`
}

// File is a data file, as a marker lists it.
type File struct {
	Path   string `json:"path"`
	Rows   int    `json:"rows"`
	Bytes  int    `json:"bytes"`
	SHA256 string `json:"sha256"`
}

// Folder is what a reader finds in one folder.
type Folder struct {
	Marker *Marker  // nil if there is none
	Files  []File   // in the order of their names
	Rows   []string // sorted, in the format of exported.Texts
}

// Check fails unless the folder has a marker that describes its files. After a crash in a rewrite, it
// need not until the next run.
func (f *Folder) Check() error {
	if f.Marker == nil {
		return fmt.Errorf("got the files %v without a marker", f.Files)
	}
	if len(f.Files) == 0 || !slices.Equal(f.Marker.Files, f.Files) || f.Marker.Rows != len(f.Rows) {
		return fmt.Errorf("got the files %v beside the marker %+v", f.Files, *f.Marker)
	}
	return nil
}

// Folders has the folders of a destination by their paths.
type Folders map[string]*Folder

// Rows returns the rows of all folders that have a marker, sorted.
func (all Folders) Rows() (rows []string) {
	for _, f := range all {
		if f.Marker != nil {
			rows = append(rows, f.Rows...)
		}
	}
	slices.Sort(rows)
	return rows
}

// Names returns the paths of the folders, sorted.
func (all Folders) Names() []string { return slices.Sorted(maps.Keys(all)) }

// Check checks all folders.
func (all Folders) Check() error {
	for _, name := range all.Names() {
		if err := all[name].Check(); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

// depthMax exceeds the depth of any path in a test.
const depthMax = 6

// Read reads some columns of all folders of a destination. Like Spark, it skips the names that start with
// a dot or an underscore.
func Read(ctx context.Context, p place.Place, columns []schema.Column) (Folders, error) {
	entries, err := place.Walk(ctx, p, "", depthMax)
	if err != nil {
		return nil, err
	}

	all := Folders{}
	for _, e := range entries {
		dir := path.Dir(e.Name)
		if e.Unfinished || strings.Contains("/"+e.Name, "/.") || strings.HasPrefix(dir, "_") {
			continue
		}
		if all[dir] == nil {
			all[dir] = &Folder{}
		}
		if err := all[dir].add(ctx, p, e.Name, columns); err != nil {
			return nil, fmt.Errorf("%s: %w", e.Name, err)
		}
	}

	for _, f := range all {
		slices.Sort(f.Rows)
	}
	return all, nil
}

func (f *Folder) add(ctx context.Context, p place.Place, name string, columns []schema.Column) error {
	data, err := place.Read(ctx, p, name)
	if err != nil {
		return err
	}
	if path.Base(name) == "_SUCCESS" {
		return json.Unmarshal(data, &f.Marker)
	}

	in, err := parquetout.Read(ctx, p, name, columns)
	if err != nil {
		return err
	}
	rows, err := exported.Texts(in, columns...)
	sum := sha256.Sum256(data)
	f.Files = append(f.Files, File{Path: path.Base(name), Rows: len(rows), Bytes: len(data), SHA256: hex.EncodeToString(sum[:])})
	f.Rows = append(f.Rows, rows...)
	return err
}
