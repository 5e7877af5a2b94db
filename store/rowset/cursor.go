package rowset

// Reads the pages of one leaf.

import (
	"fmt"
	"slices"
	"sort"

	"nyala/store/batch"
)

// cursorPages is the number of large pages of a column that a batch of a scan may span. A cursor
// whose user returns to pages keeps as many decoded.
const cursorPages = 4

// readAhead is the maximum number of bytes of consecutive pages to read at once.
const readAhead = 512 << 10

// scanReadAhead bounds that for all columns of a scan together.
const scanReadAhead = 16 * readAhead

// cursor reads the pages of one leaf.
type cursor struct {
	file     *parquetFile
	position int // of the leaf
	tools    *pageTools
	group    int          // the current row group, or -1
	chunk    *columnChunk // in a wide file it is located, and has no metadata
	located  columnChunk
	dict     *batch.Column // nil until it is read
	slots    []cursorSlot  // the most recently decoded pages
	current  int           // the slot of the last result of sparsePage
	buf      []byte        // read-ahead buffer
	bufOff   int64
	ahead    int64 // the most to read at once
	returns  bool  // its user may return to earlier pages of a batch
	span     int   // the most pages in a batch
}

type cursorSlot struct {
	index   int // the page's index, or -1
	decoder *pageDecoder
	page    page
}

// newCursor returns a cursor that caches this many decoded pages.
func newCursor(f *parquetFile, position int, tools *pageTools, pages int) *cursor {
	c := &cursor{file: f, tools: tools, ahead: readAhead}
	c.retarget(position)
	c.keep(pages)
	return c
}

// keep sets the number of decoded pages that c caches, and forgets them.
func (c *cursor) keep(pages int) {
	c.slots = slices.Grow(c.slots[:0], pages)[:pages]
	for i := range c.slots {
		s := &c.slots[i]
		if s.decoder == nil {
			s.decoder = &pageDecoder{pageTools: c.tools}
		}
		s.decoder.retarget(c.leaf())
		s.index = -1
		s.decoder.borrows = pages == 1 // the read of another page then ends this one
	}
}

// batchPages returns how many pages of the current chunk hold about as much as cursorPages large ones.
func (c *cursor) batchPages() int {
	if c.file.format != SmallPages {
		return cursorPages
	}
	size := c.file.groups[c.group].decodedBytes(c.leaf()) / int64(len(c.chunk.pages))
	return max(cursorPages, int(cursorPages*pageBytes/max(size, smallPageBytes)))
}

// retarget switches the cursor to another column, reusing its buffers.
func (c *cursor) retarget(position int) {
	c.position = position
	c.group = -1
	for i := range c.slots {
		c.slots[i].decoder.retarget(c.leaf())
	}
}

func (c *cursor) leaf() *node { return c.file.leaves[c.position] }

// enterRow switches to the row group that has a row of the file, and returns the group's first row.
func (c *cursor) enterRow(row int) (first int) {
	groups := c.file.groups
	g := sort.Search(len(groups), func(g int) bool { return row < groups[g].first+groups[g].rows })
	c.enter(g)
	return groups[g].first
}

// enter switches to row group g.
func (c *cursor) enter(g int) {
	if c.group == g {
		return
	}
	c.group = g
	c.dict = nil
	c.buf = c.buf[:0]
	c.chunk = c.file.groups[g].pagesOf(c.position, &c.located)
	for i := range c.slots {
		c.slots[i].index = -1
	}
}

// find returns the page that contains row, which is relative to the row group.
func (c *columnChunk) find(row int) int {
	later := c.pages[1:]
	if i := c.guess(row); i < len(later) && int(c.pages[i].FirstRowIndex) <= row && row < int(later[i].FirstRowIndex) {
		return i
	}
	return sort.Search(len(later), func(i int) bool { return int(later[i].FirstRowIndex) > row })
}

// guess returns the page that has a row if all but the last are equal, as they are in most chunks. A
// search among thousands would miss the CPU's cache at each step.
func (c *columnChunk) guess(row int) int {
	return int(int64(min(max(row, 0), c.lastPageRow)) * int64(len(c.pages)-1) / int64(max(c.lastPageRow, 1)))
}

// chunkName returns the prefix of errors about the current column chunk.
func (c *cursor) chunkName() string {
	return fmt.Sprintf("rowset: %s: row group %d: column %s", c.file.name, c.group, c.leaf().fullName())
}

// pageName returns the prefix of errors about page i.
func (c *cursor) pageName(i int) string {
	return fmt.Sprintf("%s: page %d at %d", c.chunkName(), i, c.chunk.pages[i].Offset)
}

// page returns page i, decoding it unless it is cached. Pages that start before row until may be
// read ahead. The result is valid until its cache slot is reused.
func (c *cursor) page(i, until int) (*page, error) {
	p, err := c.sparsePage(i, until)
	if err == nil {
		c.spread()
	}
	return p, err
}

// spread gives the nulls of the last result of sparsePage their slots.
func (c *cursor) spread() {
	s := &c.slots[c.current]
	s.decoder.spread(&s.page)
}

// sparsePage is like page, but its result may be sparse.
func (c *cursor) sparsePage(i, until int) (*page, error) {
	c.current = i % len(c.slots)
	s := &c.slots[c.current]
	if s.index == i {
		return &s.page, nil
	}
	s.index = -1
	slot := c.chunk.sum + c.chunk.dictionaryPages() + i
	var err error
	if p := c.tools.cache.get(slot); p != nil {
		s.page = *p
		if p.ids != nil {
			_, err = c.dictionary()
		}
	} else if err = c.decode(i, until, s.decoder, &s.page); err == nil {
		c.tools.cache.offer(c.file, slot, &s.page)
	}
	if err != nil && c.tools.onlyCached { // a read that may wait repairs or reports any damage
		c.buf = c.buf[:0]
		return nil, ErrNotCached
	} else if err != nil {
		return nil, fmt.Errorf("%s: %w", c.pageName(i), err)
	}
	s.index = i
	return &s.page, nil
}

// decode reads page i, and decodes it into p. It also loads the dictionary that the page needs.
func (c *cursor) decode(i, until int, decoder *pageDecoder, p *page) error {
	// Bytes that cannot be read or decoded are taken from another copy of the file, unless the
	// caller must not wait.
	use := func(b []byte) error {
		return decoder.data(b, c.file.pageSum(c.chunk, i+c.chunk.dictionaryPages()), c.chunk.codec, p)
	}
	b, err := c.bytes(i, until)
	if err == nil {
		err = use(b)
	}
	location := &c.chunk.pages[i]
	if err != nil && c.tools.onlyCached {
		return err
	} else if err != nil {
		if err = c.file.readOtherCopy(location.Offset, int(location.CompressedPageSize), err, use); err != nil {
			return err
		}
	}

	// Readers find a row's page by the offset index, so the page must have exactly those rows.
	first, next := c.chunk.rowsOf(i, c.file.groups[c.group].rows)
	p.first = first
	if p.rows != next-first {
		return corrupt("got %d rows, want %d", p.rows, next-first)
	}

	// Readers use the ids without a check, so all are checked here, once.
	if p.ids == nil {
		return nil
	}
	dict, err := c.dictionary()
	if err != nil {
		return fmt.Errorf("dictionary: %w", err)
	}
	if dict.Rows == 0 || !allBelow(p.ids, uint32(dict.Rows)) { // spread gives each null the id 0, which must exist
		highest := uint32(0)
		for _, id := range p.ids {
			highest = max(highest, uint32(id))
		}
		return corrupt("got dictionary id %d, want less than %d", highest, dict.Rows)
	}
	return nil
}

// allBelow reports whether all ids are in [0, limit), for a limit below 2^31. It tests two in each word: the
// addition sets the top bit of an id that reaches the limit, and a negative one has it already.
func allBelow(ids []int32, limit uint32) bool {
	const both, top = 1<<32 | 1, 1 << 31
	bias := uint64(top-limit) * both
	sums := uint64(0)
	for ; len(ids) >= 8; ids = ids[8:] {
		eight := (*[8]int32)(ids)
		a, b, c, d := pairOf(eight[0], eight[1]), pairOf(eight[2], eight[3]), pairOf(eight[4], eight[5]), pairOf(eight[6], eight[7])
		sums |= (a | (a + bias)) | (b | (b + bias)) | (c | (c + bias)) | (d | (d + bias))
	}
	return sums&(top*both) == 0 && !slices.ContainsFunc(ids, func(id int32) bool { return uint32(id) >= limit })
}

// pairOf returns two ids as one word. The compiler loads adjacent ones at once.
func pairOf(low, high int32) uint64 { return uint64(uint32(low)) | uint64(uint32(high))<<32 }

// bytes returns the raw bytes of page i, and reads ahead.
func (c *cursor) bytes(i, until int) ([]byte, error) {
	l := &c.chunk.pages[i]
	from, to := l.Offset, l.Offset+int64(l.CompressedPageSize)
	if c.hasBytesOf(i) {
		return c.buf[from-c.bufOff : to-c.bufOff : to-c.bufOff], nil
	}
	c.buf = grow(c.buf, int(c.readEnd(i, until)-from))
	c.bufOff = from
	if err := c.read(c.buf, from); err != nil {
		c.buf = c.buf[:0]
		return nil, err
	}
	return c.buf[: to-from : to-from], nil
}

// hasBytesOf reports whether page i has been read ahead.
func (c *cursor) hasBytesOf(i int) bool {
	l := &c.chunk.pages[i]
	return l.Offset >= c.bufOff && l.Offset+int64(l.CompressedPageSize) <= c.bufOff+int64(len(c.buf))
}

// readEnd returns the offset up to which a read of page i reads ahead.
func (c *cursor) readEnd(i, until int) int64 {
	from := c.chunk.pages[i].Offset
	end := from + int64(c.chunk.pages[i].CompressedPageSize)
	for k := i + 1; k < len(c.chunk.pages); k++ {
		n := &c.chunk.pages[k]
		if n.Offset != end || int(n.FirstRowIndex) >= until || end+int64(n.CompressedPageSize)-from > c.ahead {
			break
		}
		end += int64(n.CompressedPageSize)
	}
	return end
}

func (c *cursor) read(b []byte, off int64) error {
	if c.tools.onlyCached {
		return c.file.tryRead(b, off)
	}
	return c.file.read(b, off)
}

// dictionary reads the chunk's dictionary.
func (c *cursor) dictionary() (*batch.Column, error) {
	if c.dict != nil {
		return c.dict, nil
	}

	off, size := c.chunk.dictionaryAt()
	if c.chunk.dictionaryPages() == 0 {
		return nil, corrupt("got none, want one for the ids in the page")
	}

	if p := c.tools.dictionaries.get(c.chunk.sum); p != nil {
		c.dict = &p.col
		return c.dict, nil
	}

	// The size comes from the footer, so it is checked before that much is allocated.
	if size < 1 || size > pageSizeMax || off < int64(len(parquetMagic)) {
		return nil, corrupt("got %d bytes at %d, want 1 to %d before the column's pages", size, off, pageSizeMax)
	}

	// As for a data page, another copy of the file replaces bytes that are damaged.
	use := func(b []byte) (err error) {
		c.dict, err = c.slots[0].decoder.dictionary(b, c.file.pageSum(c.chunk, 0), c.chunk.codec)
		return err
	}
	b := make([]byte, size)
	err := c.read(b, off)
	if err == nil {
		err = use(b)
	}
	if err != nil && c.tools.onlyCached {
		c.dict = nil
		return nil, err
	} else if err != nil {
		if err = c.file.readOtherCopy(off, int(size), err, use); err != nil {
			return nil, fmt.Errorf("at %d: %w", off, err)
		}
	}

	c.tools.dictionaries.offer(c.file, c.chunk.sum, &page{col: *c.dict})
	return c.dict, nil
}
