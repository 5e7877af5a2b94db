package rowset

// Files whose reads are requests to another machine: what stays local, and how a scan overlaps its requests.

import (
	"errors"
	"math/bits"

	"nyala/store/vfs"
)

// ErrUnavailable is wrapped by the error for a remote file that cannot be read now. Unlike ErrCorrupt, it
// does not mean that a local file is damaged.
var ErrUnavailable = errors.New("cold storage is unavailable")

// Extent is a range of bytes of a file.
type Extent struct{ Offset, Size int64 }

// Metadata returns the parts of base.parquet and base.keys that a Handle needs to load the files, to prune
// their pages, and to find the block of a key.
func Metadata(fsys vfs.FS, base string) (parquet, keys [2]Extent, err error) {
	r, err := openFooters(fsys, base)
	if err != nil {
		return parquet, keys, err
	}
	index := r.footer.sections[sectionIndex]
	tail := max(0, min(r.footer.sections[sectionPages].off, r.keys.size-footerGuess))
	parquet = [2]Extent{{0, int64(len(parquetMagic))}, {r.parquet.tail, r.parquet.size - r.parquet.tail}}
	keys = [2]Extent{{index.off, index.padded()}, {tail, r.keys.size - tail}}
	return parquet, keys, r.Close()
}

// isRemote reports whether a read may take tens of milliseconds, however small it is.
func (s *sharedFile) isRemote() bool { return s.unreadable != nil }

// requestForFilter starts the reads for the predicates of the rows from first on. A short scan also starts
// those of its results, because it would otherwise wait twice.
func (s *Scan) requestForFilter(first, until int) {
	if !s.options.Cached && s.file.readAhead != nil {
		s.requestAhead(first) // first, because its requests are larger
	}
	for i := range s.ids {
		if own := s.file.column(s.options.Where.matchers[i].column); own != nil && s.assemblers[i] == nil {
			s.buffers.byLeaf[own.first].request(first, until)
		}
	}
	if s.options.Cached {
		s.requestAll(first, until)
	}
}

// requestForSelection starts the reads of all columns, for the selected rows from first on. Otherwise a
// scan would wait for one column after the other.
func (s *Scan) requestForSelection(first, until int) {
	for i, word := range s.selection {
		if word != 0 {
			s.requestAll(first+64*i+bits.TrailingZeros64(word), until)
			return
		}
	}
}

func (s *Scan) requestAll(row, until int) {
	for _, c := range s.buffers.cursors {
		c.request(row, until)
	}
}

// request starts the reads that the page of a row needs. Both rows are numbers in the file.
func (c *cursor) request(row, until int) {
	base := c.file.groups[c.group].first
	i := c.chunk.find(row - base)
	if c.dict == nil && c.chunk.dictionaryPages() > 0 && c.tools.dictionaries.peek(c.chunk.sum) == nil {
		c.file.prefetch(c.chunk.dictionaryAt())
	}
	decoded := c.slots[i%len(c.slots)].index == i || c.tools.cache.peek(c.chunk.sum+c.chunk.dictionaryPages()+i) != nil
	if !decoded && !c.hasBytesOf(i) {
		from := c.chunk.pages[i].Offset
		c.file.prefetch(from, c.readEnd(i, until-base)-from)
	}
}
