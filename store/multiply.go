//go:build scale

package store

// Builds a very large tablet from hard links, for test/scale.

import (
	"os"
	"path"
	"slices"

	"nyala/store/schema"
	"nyala/store/vfs"
)

// Multiply adds size bytes of links to the largest rowset of a stopped tablet. Links to a small one would
// be compacted. It lists them with bounds above all real keys, so only real keys can be read
// afterwards. The first key column must be an int64.
func Multiply(dir string, size int64) error {
	records, saved, err := openManifest(vfs.OS(), dir)
	if err != nil {
		return err
	}
	defer records.close()

	largest := saved.rowsets[0]
	nextKey := int64(0)
	for _, rowSet := range saved.rowsets {
		if rowSet.rows > largest.rows {
			largest = rowSet
		}
		nextKey = max(nextKey, rowSet.summary.Ranges[0].Greatest+1)
	}

	// Each link claims its own range of keys above all others, so no two rowsets overlap, and no
	// lookup of a real key opens a link.
	for i := range int(size/(largest.parquet.size+largest.keys.size)) + 1 {
		link := largest
		summary := *largest.summary
		link.id = outputID(uint64(1+i/outputsMax), outputsMax+i%outputsMax)
		link.summary = &summary
		summary.Ranges = slices.Clone(summary.Ranges)
		keys := &summary.Ranges[0]
		keys.Least, keys.Greatest = nextKey, nextKey+int64(largest.rows)
		summary.Least = append(schema.AppendKeyInt(nil, keys.Least, 8), summary.Least[8:]...)
		summary.Greatest = append(schema.AppendKeyInt(nil, keys.Greatest, 8), summary.Greatest[8:]...)
		nextKey = keys.Greatest + 1
		for k, name := range largest.names() {
			if err := os.Link(path.Join(dir, name), path.Join(dir, link.names()[k])); err != nil {
				return err
			}
		}
		saved.rowsets = append(saved.rowsets, link)
	}

	return records.replace(manifestRecord(manifestMagic, records.seq+1, saved.appendTo(nil)), saved.base())
}
