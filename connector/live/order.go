package live

// The order of the files in a snapshot, which starts with the newest ones.
//
// DuckDB 1.5 reads files in the order of the manifests. For the newest rows of a table, it skips each
// row group that cannot improve on the rows that it has. With the oldest file first, every row group
// does. The order changes the bytes of manifests, which any node may have to generate again.

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"nyala/connector/iceberg"
	"nyala/store/schema"
)

// sortFiles brings data files from the order of their tablets into that of a manifest.
func (p *present) sortFiles(files []iceberg.File) {
	// Files are numbered as they are written, which decides if their times do not.
	slices.Reverse(files)
	if id, ok := timeColumn(p.Table.Schema); ok {
		slices.SortStableFunc(files, func(a, b iceberg.File) int { return cmp.Compare(newestIn(&b, id), newestIn(&a, id)) })
	}
}

// timeColumn returns the first column of the key that has times or dates.
func timeColumn(s *schema.Schema) (_ schema.ColumnID, ok bool) {
	for _, position := range s.Key {
		if c := &s.Columns[position]; c.Type.Kind == schema.Timestamp || c.Type.Kind == schema.Date {
			return c.ID, true
		}
	}
	return 0, false
}

// newestIn returns a file's upper bound of a column of times or dates. A file without one comes last.
func newestIn(f *iceberg.File, id schema.ColumnID) int64 {
	for _, bounds := range f.Columns {
		switch {
		case bounds.ID == id && len(bounds.Upper) == 8:
			return int64(binary.LittleEndian.Uint64(bounds.Upper))
		case bounds.ID == id && len(bounds.Upper) == 4:
			return int64(int32(binary.LittleEndian.Uint32(bounds.Upper)))
		}
	}
	return math.MinInt64
}

// manifestFiles returns the files of each manifest of the tablets outside the groups.
func (p *present) manifestFiles(all *listing) [][]iceberg.File {
	p.sortFiles(all.Runs)
	p.sortFiles(all.RowSets)
	return [][]iceberg.File{all.Runs, all.RowSets, all.Deletes}
}

// withStable returns the manifests of a snapshot, given those of the tablets outside the groups.
func withStable(awake []iceberg.ManifestFile, groups []*stable) []iceberg.ManifestFile {
	all := awake
	for _, st := range slices.Backward(groups) {
		all = append(all, st.manifests...)
	}
	return all
}
