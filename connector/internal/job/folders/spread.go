package folders

// Which file of its folder a row belongs to.

import (
	"math"
	"math/bits"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// spread assigns the rows of a folder to its files. It is chosen when the folder first gets rows, and
// never changes.
//
// It uses the hash by which the table assigns rows to tablets, so a file has the rows of only a few
// tablets, and a large folder is written without reading any tablet often. Ranges of keys would give
// more even files, but the index would then store keys, which a purge may have to erase.
type spread struct {
	Files int   `json:"files,omitempty"` // 0 until it is chosen; the folder then has one empty file
	Hash  []int `json:"hash,omitempty"`  // the hashed columns, as positions in the primary key
	Split bool  `json:"split,omitempty"` // the table had further hash rules, which own schema.SplitMask
}

// filesMax keeps the numbers of the files at five digits, and a marker small.
const filesMax = 10_000

// newSpread returns a spread over at least some files for a table with a number of buckets.
func newSpread(s *schema.Schema, buckets, files int) spread {
	out := spread{Files: min(max(files, 1), filesMax), Split: len(s.Rules) > 0}
	if out.Files > buckets { // then no file has rows of two buckets
		out.Files = (out.Files + buckets - 1) / buckets * buckets
	}

	hashed := s.Hash
	if len(hashed) == 0 {
		hashed = s.Key
	}
	for _, position := range hashed {
		out.Hash = append(out.Hash, slices.Index(s.Key, position))
	}
	return out
}

// fileCount returns the number of files in the folder.
func (s spread) fileCount() int { return max(s.Files, 1) }

// columns returns the columns that assign needs.
func (s spread) columns(table *schema.Schema) (columns []schema.Column) {
	if s.Files <= 1 {
		return nil
	}
	for _, i := range s.Hash {
		columns = append(columns, table.Columns[table.Key[i]])
	}
	return columns
}

// assign returns the file of each row of a batch that starts with those columns. It reuses into.
func (s spread) assign(b *batch.Batch, into []uint64) []uint64 {
	files := slices.Grow(into[:0], b.Rows)[:b.Rows]
	if s.Files <= 1 {
		clear(files)
		return files
	}

	leading := &schema.Schema{}
	for position := range s.Hash {
		leading.Hash = append(leading.Hash, position)
	}
	batch.HashRows(leading, b, 0, b.Rows, files)

	for row, hash := range files {
		if s.Split {
			hash &^= schema.SplitMask
		}
		files[row] = uint64(schema.BucketOf(hash, s.Files))
	}
	return files
}

// filesOf returns the first and the last file that can have rows of a tablet. That is any file if a
// rebuild has changed the table's hash.
func (s spread) filesOf(table *schema.Schema, t tablet) (first, last int) {
	now := newSpread(table, 1, 1)
	if len(table.Hash) == 0 || now.Split != s.Split || !slices.Equal(now.Hash, s.Hash) {
		return 0, s.fileCount() - 1
	}

	highest := uint64(math.MaxUint64)
	if t.bucket+1 < t.buckets {
		highest = lowestHash(t.bucket+1, t.buckets) - 1
	}
	return schema.BucketOf(lowestHash(t.bucket, t.buckets), s.fileCount()), schema.BucketOf(highest, s.fileCount())
}

// lowestHash returns the first hash that schema.BucketOf maps to a bucket.
func lowestHash(bucket, buckets int) uint64 {
	quotient, remainder := bits.Div64(uint64(bucket), 0, uint64(buckets))
	if remainder > 0 {
		quotient++
	}
	return quotient
}
