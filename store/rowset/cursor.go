package rowset

// Reads the pages of one leaf.

import (
	"fmt"
	"slices"
	"sort"

	"nyala/store/batch"
	"nyala/store/schema"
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
	group    int // the current row group, or -1
	chunk    *columnChunk
	dict     *batch.Column // nil until it is read
	slots    []cursorSlot  // the most recently decoded pages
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
		s.index, s.decoder.borrows = -1, pages == 1 // the read of another page then ends this one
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
	c.position, c.group = position, -1
	for i := range c.slots {
		c.slots[i].decoder.retarget(c.leaf())
	}
}

func (c *cursor) leaf() *node { return c.file.leaves[c.position] }

// enterRow switches to the row group that has a row of the file, and returns the group's first row.
func (c *cursor) enterRow(row int) (first int, err error) {
	groups := c.file.groups
	g := sort.Search(len(groups), func(g int) bool { return row < groups[g].first+groups[g].rows })
	return groups[g].first, c.enter(g, streaming)
}

// enter switches to row group g.
func (c *cursor) enter(g int, a access) error {
	if c.group == g {
		return nil
	}
	chunk, err := c.file.chunk(&c.file.groups[g], c.position, a)
	if err != nil {
		return err
	}
	c.group, c.chunk, c.dict, c.buf = g, chunk, nil, c.buf[:0]
	for i := range c.slots {
		c.slots[i].index = -1
	}
	return nil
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
	s := &c.slots[i%len(c.slots)]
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

func (c *cursor) decode(i, until int, d *pageDecoder, p *page) error {
	use := func(b []byte) error {
		return d.data(b, c.file.pageSum(c.chunk, i+c.chunk.dictionaryPages()), c.chunk.meta.Codec, p)
	}
	b, err := c.bytes(i, until)
	if err == nil {
		err = use(b)
	}
	l := &c.chunk.pages[i]
	if err != nil && c.tools.onlyCached {
		return err
	} else if err != nil {
		if err = c.file.readOtherCopy(l.Offset, int(l.CompressedPageSize), err, use); err != nil {
			return err
		}
	}
	first, next := c.chunk.rowsOf(i, c.file.groups[c.group].rows)
	p.first = first
	if p.rows != next-first {
		return corrupt("got %d rows, want %d", p.rows, next-first)
	}
	if p.ids == nil {
		return nil
	}
	dict, err := c.dictionary()
	if err != nil {
		return fmt.Errorf("dictionary: %w", err)
	}
	size := uint32(dict.Rows)
	for _, id := range p.ids {
		if uint32(id) >= size {
			return corrupt("got dictionary id %d, want less than %d", uint32(id), size)
		}
	}
	return nil
}

// bytes returns the raw bytes of page i, and reads ahead.
func (c *cursor) bytes(i, until int) ([]byte, error) {
	l := &c.chunk.pages[i]
	from, to := l.Offset, l.Offset+int64(l.CompressedPageSize)
	if from >= c.bufOff && to <= c.bufOff+int64(len(c.buf)) {
		return c.buf[from-c.bufOff : to-c.bufOff : to-c.bufOff], nil
	}
	end := to
	for k := i + 1; k < len(c.chunk.pages); k++ {
		n := &c.chunk.pages[k]
		if n.Offset != end || int(n.FirstRowIndex) >= until || end+int64(n.CompressedPageSize)-from > c.ahead {
			break
		}
		end += int64(n.CompressedPageSize)
	}
	c.buf, c.bufOff = grow(c.buf, int(end-from)), from
	if err := c.read(c.buf, from); err != nil {
		c.buf = c.buf[:0]
		return nil, err
	}
	return c.buf[: to-from : to-from], nil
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
	if p := c.tools.cache.get(c.chunk.sum); p != nil {
		c.dict = &p.col
		return c.dict, nil
	}
	if size < 1 || size > pageSizeMax || off < int64(len(parquetMagic)) {
		return nil, corrupt("got %d bytes at %d, want 1 to %d before the column's pages", size, off, pageSizeMax)
	}
	use := func(b []byte) (err error) {
		c.dict, err = c.slots[0].decoder.dictionary(b, c.file.pageSum(c.chunk, 0), c.chunk.meta.Codec)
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
	c.tools.cache.offer(c.file, c.chunk.sum, &page{col: *c.dict})
	return c.dict, nil
}

// columnOut builds one column of a scan's result.
type columnOut struct {
	column  *schema.Column
	rows    int
	nulls   int
	valid   []byte
	values  []byte
	offsets []int32
}

func newColumnOut(c *schema.Column, rows int) columnOut {
	o := columnOut{column: c}
	w := c.Type.Width()
	switch c.Type.Layout() {
	case schema.Bits:
		o.values = make([]byte, (rows+7)/8, (rows+7)/8+slack)
	case schema.Bytes:
		o.offsets = append(make([]int32, 0, rows+1), 0)
	default:
		o.values = make([]byte, 0, rows*w+slack)
	}
	return o
}

func (o *columnOut) view() batch.Column {
	if o.nulls == 0 {
		o.valid = nil
	} else {
		o.valid = o.valid[:(o.rows+7)/8]
	}
	return batch.Column{ID: o.column.ID, Type: o.column.Type, Rows: o.rows, Nulls: o.nulls, Valid: o.valid, Values: o.values,
		Offsets: o.offsets}
}

// take appends the given rows of a page, which are ascending and relative to the page. total is the
// most rows that the column will have.
func (o *columnOut) take(p *page, dict *batch.Column, rows []uint32, total int) {
	if p.col.Nulls > 0 || o.valid != nil {
		o.takeValid(p, rows, total)
	}
	from, ids := &p.col, []int32(nil)
	if p.ids != nil {
		from, ids = dict, p.ids
	}
	run := ids == nil && int(rows[len(rows)-1]-rows[0]) == len(rows)-1
	w := o.column.Type.Width()
	switch o.column.Type.Layout() {
	case schema.Bits:
		for i, r := range rows {
			o.values[(o.rows+i)>>3] |= bit(from.Values, int(r)) << ((o.rows + i) & 7)
		}
	case schema.Bytes:
		if o.rows == 0 && from.Rows > 0 { // reserve the first page's mean size plus a quarter, so values rarely move
			o.values = make([]byte, 0, min(total*(len(from.Values)/from.Rows+1), 2*batchColumnBytes)*5/4+slack)
		}
		o.takeBytes(from, p, ids, rows)
	case schema.Fixed8:
		o.values = takeFixed[uint64](o.values, from.Values, ids, rows, run, w)
	case schema.Fixed4:
		o.values = takeFixed[uint32](o.values, from.Values, ids, rows, run, w)
	case schema.Fixed16:
		o.values = takeFixed[[2]uint64](o.values, from.Values, ids, rows, run, w)
	default: // 1 or 2 bytes
		for _, r := range rows {
			if ids != nil {
				r = uint32(ids[r])
			}
			o.values = append(o.values, from.Values[int(r)*w:int(r)*w+w]...)
		}
	}
	o.rows += len(rows)
}

func (o *columnOut) takeValid(p *page, rows []uint32, total int) {
	if o.valid == nil {
		o.valid = make([]byte, (total+7)/8, (total+7)/8+slack)
		setBits(o.valid, 0, o.rows)
	}
	if p.col.Nulls == 0 {
		setBits(o.valid, o.rows, len(rows))
		return
	}
	for i, r := range rows {
		v := bit(p.col.Valid, int(r))
		o.valid[(o.rows+i)>>3] |= v << ((o.rows + i) & 7)
		o.nulls += int(1 - v)
	}
}

func takeFixed[T uint32 | uint64 | [2]uint64](dst, src []byte, ids []int32, rows []uint32, run bool, w int) []byte {
	if run {
		return append(dst, src[int(rows[0])*w:(int(rows[0])+len(rows))*w]...)
	}
	n := len(dst)
	dst = dst[:n+len(rows)*w]
	out, in := view[T](dst[n:]), view[T](src)
	if ids != nil {
		for i, r := range rows {
			out[i] = in[ids[r]]
		}
		return dst
	}
	for i, r := range rows {
		out[i] = in[r]
	}
	return dst
}

func (o *columnOut) takeBytes(from *batch.Column, p *page, ids []int32, rows []uint32) {
	off := from.Offsets
	if ids == nil && int(rows[len(rows)-1]-rows[0]) == len(rows)-1 {
		first, next := off[rows[0]], off[rows[len(rows)-1]+1]
		delta := int32(len(o.values)) - first
		o.values = append(o.values, from.Values[first:next]...)
		for _, v := range off[rows[0]+1 : rows[len(rows)-1]+2] {
			o.offsets = append(o.offsets, v+delta)
		}
		return
	}
	for _, r := range rows {
		if ids != nil && !p.col.IsNull(int(r)) {
			id := ids[r]
			o.values = append(o.values, from.Values[off[id]:off[id+1]]...)
		} else if ids == nil {
			o.values = append(o.values, from.Values[off[r]:off[r+1]]...)
		}
		o.offsets = append(o.offsets, int32(len(o.values)))
	}
}
