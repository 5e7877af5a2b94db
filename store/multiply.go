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
	f, m, err := openManifest(vfs.OS(), dir)
	if err != nil {
		return err
	}
	defer f.close()
	from, next := m.rowsets[0], int64(0)
	for _, r := range m.rowsets {
		if r.rows > from.rows {
			from = r
		}
		next = max(next, r.summary.Ranges[0].Greatest+1)
	}
	for i := range int(size/(from.parquet.size+from.keys.size)) + 1 {
		link, s := from, *from.summary
		link.id, link.summary = outputID(uint64(1+i/outputsMax), outputsMax+i%outputsMax), &s
		s.Ranges = slices.Clone(s.Ranges)
		keys := &s.Ranges[0]
		keys.Least, keys.Greatest = next, next+int64(from.rows)
		s.Least = append(schema.AppendKeyInt(nil, keys.Least, 8), s.Least[8:]...)
		s.Greatest = append(schema.AppendKeyInt(nil, keys.Greatest, 8), s.Greatest[8:]...)
		next = keys.Greatest + 1
		for k, name := range from.names() {
			if err := os.Link(path.Join(dir, name), path.Join(dir, link.names()[k])); err != nil {
				return err
			}
		}
		m.rowsets = append(m.rowsets, link)
	}
	return f.replace(manifestRecord(manifestMagic, f.seq+1, m.appendTo(nil)), m.base())
}
