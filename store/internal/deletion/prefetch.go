package deletion

// Loads the memory that a group of deletions will write to.

// Prefetcher overlaps the cache misses of a group of deletions, which Set would incur one by one.
// The zero value is ready to use.
type Prefetcher struct {
	lists []*deletionList
	sum   uint64 // keeps the compiler from eliminating the loads
}

// Add announces the deletion of a row.
func (p *Prefetcher) Add(from *Vector, row uint32) {
	if leaf := from.leaf(row); leaf != nil {
		p.lists = append(p.lists, leaf.page(row).list.Load())
	}
}

// Load reads the end of each list to which an announced deletion will be appended, and begins the
// next group.
func (p *Prefetcher) Load() {
	for _, list := range p.lists {
		if _, times := list.items(); len(times) > 0 {
			p.sum += uint64(times[len(times)-1])
		}
	}
	p.lists = p.lists[:0]
}
