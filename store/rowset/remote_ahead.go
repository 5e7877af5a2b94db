package rowset

// Requests the pages of a remote file before a long read needs them.

import (
	"slices"
	"sync/atomic"
)

// ReadAhead is the memory for remote bytes that have been requested and not read yet. The scans of a node
// share it equally, because more would be evicted from the cache before it is read.
type ReadAhead struct {
	Bytes int64
	scans atomic.Int64
}

// A scan's window starts small, and grows with what it has read. So one that ends early, for example at a
// limit, has fetched little in vain.
const (
	windowMin    = 4 << 20
	windowGrowth = 4
)

// denseAfter is the number of consecutive batches with selected rows after which a scan with predicates
// assumes that it needs all pages of its results.
const denseAfter = 2

// lookahead requests the pages of a scan's next rows, in steps of half its window. So one step is on its way
// while the scan decodes the other.
//
// The file system cannot do this by watching the reads. Each row group starts a new run for each column, so it
// would wait several times in each group, and would fetch the columns between those of the scan.
type lookahead struct {
	shared   *ReadAhead // nil until the first step, and after close
	steps    []step     // those that the scan has not passed, ascending
	next     int        // the row up to which pages have been requested
	passed   int64      // bytes of earlier steps
	selected int        // consecutive batches that had selected rows
	isDense  bool       // the steps include the columns of the result
}

type step struct {
	next  int // the row after its last
	bytes int64
}

func (a *lookahead) close() {
	if a.shared != nil {
		a.shared.scans.Add(-1)
		a.shared = nil
	}
}

// noteBatch records whether the filter has left any rows of a batch.
func (a *lookahead) noteBatch(hasRows bool) {
	a.selected++
	if !hasRows {
		a.selected = 0
	}
}

// requestAhead fills the window of a scan that is at row first.
func (s *Scan) requestAhead(first int) {
	a := &s.ahead
	if a.shared == nil {
		a.shared = s.file.readAhead
		a.shared.scans.Add(1)
	}
	for len(a.steps) > 0 && a.steps[0].next <= first {
		a.passed += a.steps[0].bytes
		a.steps = a.steps[1:]
	}
	isDense := len(s.ids) == 0 || a.selected >= denseAfter
	if isDense && !a.isDense { // the steps lack columns
		a.steps = nil
		a.next = first
	}
	a.isDense = isDense
	a.next = max(a.next, first)
	if len(a.steps) >= 2 {
		return
	}
	window := min(max(windowMin, windowGrowth*a.passed), a.shared.Bytes/a.shared.scans.Load())
	for leaves := s.leavesAhead(); len(leaves) > 0 && len(a.steps) < 2 && a.next < s.todo[len(s.todo)-1].next; {
		a.steps = append(a.steps, s.requestStep(leaves, window/2))
	}
}

// leavesAhead returns the leaves that the scan will probably read for its next rows.
func (s *Scan) leavesAhead() (leaves []int) {
	if s.ahead.isDense {
		for _, c := range s.buffers.cursors {
			leaves = append(leaves, c.position)
		}
		return leaves
	}
	for i := range s.ids {
		if own := s.file.column(s.options.Where.matchers[i].column); own != nil && s.assemblers[i] == nil {
			leaves = append(leaves, own.first)
		}
	}
	slices.Sort(leaves)
	return slices.Compact(leaves)
}

// requestStep requests about that many bytes, for the next rows that the scan has not pruned.
func (s *Scan) requestStep(leaves []int, bytes int64) (st step) {
	a := &s.ahead
	group := s.group
	from, _ := slices.BinarySearchFunc(s.todo, a.next+1, func(r interval, row int) int { return r.next - row })
	for _, r := range s.todo[from:] {
		first := max(r.first, a.next)
		for first >= s.file.groups[group].first+s.file.groups[group].rows {
			group++
		}
		g := &s.file.groups[group]
		a.next = r.next
		wanted := g.eachExtent(leaves, first, r.next, func(int64, int64) {})
		isLast := st.bytes+wanted >= bytes
		if isLast {
			a.next = first + max(1, int(float64(r.next-first)*float64(bytes-st.bytes)/float64(wanted)))
		}
		st.bytes += g.eachExtent(leaves, first, a.next, s.file.prefetch)
		if isLast || st.bytes >= bytes {
			break
		}
	}
	st.next = a.next
	return st
}

// eachExtent visits the dictionaries and pages that some leaves need for the rows [first, next) of the file.
// It returns the size of the pages.
func (g *rowGroup) eachExtent(leaves []int, first, next int, visit func(off, n int64)) (bytes int64) {
	var located columnChunk
	for _, leaf := range leaves {
		c := g.pagesOf(leaf, &located)
		from := c.pages[c.find(first-g.first)].Offset
		last := &c.pages[c.find(next-1-g.first)]
		end := last.Offset + int64(last.CompressedPageSize)
		bytes += end - from
		switch {
		case c.dictionaryPages() == 0:
		case from == c.pages[0].Offset:
			from = c.dictionary
		default:
			visit(c.dictionaryAt())
		}
		visit(from, end-from)
	}
	return bytes
}

// RequestPages announces that ReadPages will be called for the bytes from off to end, in order. Call it
// before each of those calls. It does nothing for a local file.
func (r *RowSet) RequestPages(off, end int64) {
	if p := r.parquet; p.isRemote() && p.readAhead != nil {
		half := max(1, p.readAhead.Bytes/2)
		end = min(end, p.tail, (off/half+2)*half) // it moves in steps, so that each request is large
		if off < end {
			p.prefetch(off, end-off)
		}
	}
}

// keysAhead is the number of keys whose blocks a search of a remote file requests together.
const keysAhead = 64

// requestBlocks starts the reads of the blocks of ascending keys, which are within the file's bounds.
func (s *keySearch) requestBlocks(keys [][]byte) error {
	if err := s.loadIndex(); err != nil {
		return err
	}
	x := s.index
	last := -1
	for _, key := range keys {
		i := x.find(key, max(last, s.near))
		isCached := (x.resolved != nil && x.resolved[i].get() != nil) || x.bundles[i>>x.shift].get() != nil
		if i != last && !isCached {
			s.file.prefetch(x.sections[sectionBlocks].off+int64(x.place(i)), int64(x.place(i+1)-x.place(i)))
		}
		last = i
	}
	return nil
}
