package disks

// disks.json lists the disks that a data directory has used.

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"nyala/store/vfs"
)

const (
	recordFile   = "disks.json"
	recordFormat = 1
)

type record struct {
	Format  int             `json:"format"`
	Working map[string]bool `json:"working"`
}

// Recorded lists the tablet directories that a stopped node last used.
func Recorded(fsys vfs.FS, data string) ([]string, error) {
	r, err := readRecord(fsys, data)
	dirs := []string{path.Join(data, Tablets)}
	for _, dir := range slices.Sorted(maps.Keys(r.Working)) {
		if r.Working[dir] {
			dirs = append(dirs, path.Join(dir, Tablets))
		}
	}
	return dirs, err
}

func readRecord(fsys vfs.FS, data string) (r record, err error) {
	name := path.Join(data, recordFile)
	text, err := vfs.ReadFile(fsys, name)
	if errors.Is(err, fs.ErrNotExist) {
		return record{recordFormat, map[string]bool{}}, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if r.Format > recordFormat {
		return r, fmt.Errorf("disks: %s: format %d, want %d: %w", name, r.Format, recordFormat, vfs.ErrNewerFormat)
	}
	if err == nil && (r.Format != recordFormat || r.Working == nil) {
		err = fmt.Errorf("got format %d, want %d with a list of disks", r.Format, recordFormat)
	}
	if err != nil {
		return r, fmt.Errorf("disks: %s: %w; if it is damaged, mount all disks and delete it", name, err)
	}
	return r, nil
}

// save updates the record durably.
func (s *Set) save(change func(working map[string]bool)) error {
	s.saving <- struct{}{}
	defer func() { <-s.saving }()
	next := record{recordFormat, maps.Clone(s.record.Working)}
	change(next.Working)
	if maps.Equal(next.Working, s.record.Working) {
		return nil
	}
	text, err := json.Marshal(next)
	if err == nil {
		err = vfs.ReplaceFile(s.options.FS, path.Join(s.options.Data, recordFile), append(text, '\n'))
	}
	if err != nil {
		return fmt.Errorf("disks: %w", err)
	}
	s.record = next
	return nil
}
