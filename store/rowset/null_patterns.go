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
	ofRow []uint16 // nil if the rows have too many patterns, or too large values
	tree  []patternNode
}

// patternNode is a pattern. The first is the empty one.
type patternNode struct{ parent, leaf uint16 }

// groupPatterns divides a row group into blocks of rows, each with its own patterns. Deriving them reads
// entire pages, so the larger the values are, the fewer rows a block has.
type groupPatterns struct {
	blocks    []patternBlock // nil if the group has no patterns
	blockRows int
	leaves    int   // the number of sparse leaves
	dueGets   int32 // gets of most columns that read as much as deriving the patterns of a block
}

type patternBlock struct {
	slot     cache.Slot[nullPatterns]
	gets     atomic.Int32 // since the last attempt to fill slot
	failures atomic.Int32 // of consecutive attempts; each doubles the gets before the next
}

const (
	patternLeavesMin = 32      // a row group with fewer sparse leaves has no patterns
	patternBytes     = 4 << 20 // of the sparse pages of a block, on average
	patternRowsMin   = 1 << 10 // a row group whose blocks would be smaller has no patterns
	patternRowsMax   = 1 << 15
	patternNodesMax  = 1 << 14
	patternDoublings = 10
)

// preparePatterns gives a row group of a wide file its blocks, if it has many sparse leaves with small values.
func (g *rowGroup) preparePatterns() {
	var leaves, stored, ofGet int64
	for i := range g.refs {
		if ref := &g.refs[i]; ref.sparse {
			leaves++
			stored += ref.stored
			ofGet += ref.stored / int64(ref.pages)
		}
	}
	rows := min(patternBytes*int64(g.rows)/max(stored, 1), patternRowsMax)
	if leaves < patternLeavesMin || rows < patternRowsMin || len(g.refs) > 1<<16 {
		return
	}
	calls := leaves * readCostBytes
	ofBlock := min(stored, stored*rows/int64(g.rows)+ofGet)
	g.patterns = groupPatterns{blocks: make([]patternBlock, (int64(g.rows)+rows-1)/rows), blockRows: int(rows), leaves: int(leaves),
		dueGets: int32(2 + (calls+ofBlock)/(calls+ofGet))}
}

// findFilled sets s.filled for rows of the current row group. It stays empty unless all have patterns.
func (s *Scan) findFilled(numbers []uint32) {
	g := &s.file.groups[s.group]
	s.filled = s.filled[:0]
	if g.patterns.blocks == nil || !s.options.Cached || len(numbers) > sparseRowsMax {
		return
	}
	filled := append(s.filled, make([]bool, len(g.refs))...)
	for _, number := range numbers {
		row := int(number) - g.first
		p := s.patternsOf(row / g.patterns.blockRows)
		if p == nil || p.ofRow == nil {
			return
		}
		for at := p.ofRow[row%g.patterns.blockRows]; at != 0; at = p.tree[at].parent {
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
	b := &g.patterns.blocks[block]
	if p := b.slot.Get(); p != nil || 2*len(s.buffers.cursors) < g.patterns.leaves {
		return p
	}
	due := g.patterns.dueGets << min(b.failures.Load(), patternDoublings)
	if gets := b.gets.Add(1); gets < due || !b.gets.CompareAndSwap(gets, 0) {
		return nil
	}
	first := block * g.patterns.blockRows
	next := min(first+g.patterns.blockRows, g.rows)
	parent := s.file.entry()
	if !parent.Admits(2*int64(next-first), cache.Block) {
		return nil
	}
	p := s.file.derivePatterns(s.group, first, next)
	if p == nil {
		b.failures.Add(1)
		return nil
	}
	b.failures.Store(0)
	b.slot.PutUnder(parent, p, int64(2*cap(p.ofRow)+4*cap(p.tree)), cache.Block)
	return p
}

// derivePatterns reads the sparse pages of the rows [first, next) of a row group, and decodes their levels. It
// returns nil if some are damaged or not in the operating system's cache, because no get should wait for pages
// that it does not need. It gives up if the values of these rows are far larger than the group's mean.
func (p *parquetFile) derivePatterns(group, first, next int) *nullPatterns {
	t := patternBuilder{nullPatterns: nullPatterns{ofRow: make([]uint16, next-first), tree: []patternNode{{}}}, longer: []uint16{0}}
	c := newCursor(p, 0, &pageTools{onlyCached: true, onlyLevels: true}, 1)
	read := int64(0)
	for leaf := range p.leaves {
		if !p.groups[group].refs[leaf].sparse {
			continue
		}
		c.retarget(leaf)
		c.enter(group)
		for i, last := c.chunk.find(first), c.chunk.find(next-1); i <= last; i++ {
			read += int64(c.chunk.pages[i].CompressedPageSize)
			if read > 4*patternBytes {
				return &nullPatterns{}
			}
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
			t.tree = append(t.tree, patternNode{parent: old, leaf: leaf})
			t.longer = append(t.longer, 0)
		}
		t.ofRow[row] = t.longer[old]
	}
	return true
}
