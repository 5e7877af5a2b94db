//go:build external

package store

// Builds a very large tablet from hard links, for test/scale.

import (
	"errors"
	"os"
	"path"
	"slices"

	"nyala/store/internal/manifest"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Multiply adds size bytes of links to the largest rowset of a stopped tablet. Links to a small one would
// be compacted. It lists them with bounds above all real keys, so only real keys can be read
// afterwards. The first key column must be an int64.
func Multiply(dir string, size int64) error {
	records, saved, err := manifest.Open(vfs.OS(), dir, func(manifest.Step) {})
	if err != nil {
		return err
	}
	defer records.Close()

	largest := saved.RowSets[0]
	nextKey := int64(0)
	for _, rowSet := range saved.RowSets {
		if rowSet.Rows > largest.Rows {
			largest = rowSet
		}
		nextKey = max(nextKey, rowSet.Summary.Ranges[0].Greatest+1)
	}

	// Each link claims its own range of keys above all others, so no two rowsets overlap, and no
	// lookup of a real key opens a link.
	for i := range int(size/(largest.Parquet.Size+largest.Keys.Size)) + 1 {
		link := largest
		summary := *largest.Summary
		link.ID = manifest.OutputID(uint64(1+i/manifest.OutputsMax), manifest.OutputsMax+i%manifest.OutputsMax)
		link.Summary = &summary
		summary.Ranges = slices.Clone(summary.Ranges)
		keys := &summary.Ranges[0]
		keys.Least, keys.Greatest = nextKey, nextKey+int64(largest.Rows)
		summary.Least = append(schema.AppendKeyInt(nil, keys.Least, 8), summary.Least[8:]...)
		summary.Greatest = append(schema.AppendKeyInt(nil, keys.Greatest, 8), summary.Greatest[8:]...)
		nextKey = keys.Greatest + 1
		for k, name := range largest.Names() {
			if err := os.Link(path.Join(dir, name), path.Join(dir, link.Names()[k])); err != nil {
				return err
			}
		}
		saved.RowSets = append(saved.RowSets, link)
	}

	// After a close, the manifest replaces the file.
	return errors.Join(records.Close(), records.Add(saved))
}
