package rowset

// Remembers which sparse columns each row of a wide file fills.

import (
	"sync/atomic"

	"nyala/store/internal/cache"
)

// nullPatterns lets a get skip the columns in which its row is null.
//
// A get of all 500 columns reads 500 pages, although its row may fill only 10. These pages take too much
// memory to stay cached in a large table. But such rows come in kinds, such as the types of an event, and
// the rows of a kind fill the same columns. So two bytes for each row can say which pages matter.
//
// The patterns form a tree, in which each is its parent plus one later leaf. They are derived from the
// definition levels of a block of rows, once gets have paid for that. Storing them in the file would save
// that work, but would add a format for what only some reads of some tables need.
type nullPatterns struct {
	ofRow []uint16 // nil if the rows have too many patterns
	tree  []patternNode
}

// patternNode is a pattern. The first is the empty one.
type patternNode struct{ parent, leaf uint16 }

// patternBlock is the state of patternRows consecutive rows of a row group.
type patternBlock struct {
	slot cache.Slot[nullPatterns]
	gets atomic.Int32 // since the last attempt to fill slot
}

const (
	patternRows      = 1 << 15
	patternNodesMax  = 1 << 14
	patternLeavesMin = 32 // a row group with fewer sparse leaves has no patterns
	patternGets      = 3  // gets of most columns that cost as much as deriving the patterns
)

// preparePatterns gives a row group of a wide file its blocks, if enough of its leaves are sparse.
func (g *rowGroup) preparePatterns() {
	for i := range g.refs {
		g.sparseLeaves += int(oneIf(g.refs[i].sparse))
	}
	if g.sparseLeaves >= patternLeavesMin && len(g.refs) <= 1<<16 {
		g.patterns = make([]patternBlock, (g.rows+patternRows-1)/patternRows)
	}
}

// findFilled sets s.filled for rows of the current row group. It stays empty unless all have patterns.
func (s *Scan) findFilled(numbers []uint32) {
	g := &s.file.groups[s.group]
	s.filled = s.filled[:0]
	if g.patterns == nil || !s.options.Cached || len(numbers) > sparseRowsMax {
		return
	}
	filled := append(s.filled, make([]bool, len(g.refs))...)
	for _, number := range numbers {
		row := int(number) - g.first
		p := s.patternsOf(row / patternRows)
		if p == nil || p.ofRow == nil {
			return
		}
		for at := p.ofRow[row%patternRows]; at != 0; at = p.tree[at].parent {
			filled[p.tree[at].leaf] = true
		}
	}
	s.filled = filled
}

// knowsNull reports whether findFilled has found that all its rows are null in a leaf.
func (s *Scan) knowsNull(leaf int) bool {
	return len(s.filled) > 0 && !s.filled[leaf] && s.file.groups[s.group].refs[leaf].sparse
}

// patternsOf returns the patterns of a block of the current row group, or nil if they are not due yet.
func (s *Scan) patternsOf(block int) *nullPatterns {
	g := &s.file.groups[s.group]
	b := &g.patterns[block]
	if p := b.slot.Get(); p != nil || 2*len(s.buffers.cursors) < g.sparseLeaves {
		return p
	}
	if gets := b.gets.Add(1); gets < patternGets || !b.gets.CompareAndSwap(gets, 0) {
		return nil
	}
	first, next := block*patternRows, min((block+1)*patternRows, g.rows)
	parent := s.file.entry()
	if !parent.Admits(2*int64(next-first), cache.Block) {
		return nil
	}
	p := s.file.derivePatterns(s.group, first, next)
	if p != nil {
		b.slot.PutUnder(parent, p, int64(2*cap(p.ofRow)+4*cap(p.tree)), cache.Block)
	}
	return p
}

// derivePatterns reads the levels of the rows [first, next) of a row group. It returns nil if some are not
// in the operating system's cache or are damaged, because no get should wait for pages that it does not need.
func (p *parquetFile) derivePatterns(group, first, next int) *nullPatterns {
	t := patternBuilder{nullPatterns: nullPatterns{make([]uint16, next-first), []patternNode{{}}}, longer: []uint16{0}}
	c := newCursor(p, 0, &pageTools{onlyCached: true, onlyLevels: true}, 1)
	for leaf := range p.leaves {
		if !p.groups[group].refs[leaf].sparse {
			continue
		}
		c.retarget(leaf)
		c.enter(group)
		for i, last := c.chunk.find(first), c.chunk.find(next-1); i <= last; i++ {
			page, err := c.sparsePage(i, next)
			if err != nil {
				return nil
			}
			if !t.addPage(page, first, uint16(leaf)) {
				return &nullPatterns{}
			}
		}
	}
	return new(t.nullPatterns)
}

// patternBuilder extends the rows' patterns, one leaf after the other.
type patternBuilder struct {
	nullPatterns
	longer []uint16 // by pattern: its newest child, or 0
}

// addPage adds a leaf to the rows that have a value in its page. first is the row of ofRow[0]. It fails if
// that needs too many patterns.
func (t *patternBuilder) addPage(p *page, first int, leaf uint16) bool {
	for row := range p.values() {
		row += p.first - first
		if row < 0 || row >= len(t.ofRow) {
			continue
		}
		old := t.ofRow[row]
		if child := t.longer[old]; child == 0 || t.tree[child].leaf != leaf {
			if len(t.tree) == patternNodesMax {
				return false
			}
			t.longer[old] = uint16(len(t.tree))
			t.tree, t.longer = append(t.tree, patternNode{old, leaf}), append(t.longer, 0)
		}
		t.ofRow[row] = t.longer[old]
	}
	return true
}
