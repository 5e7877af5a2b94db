package rowset

// Probes the Bloom filter of the keys, and decides how much of it to cache.

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/parquet-go/parquet-go/bloom"

	"nyala/store/internal/cache"
)

const (
	filterPiece   = 512       // bytes that an uncached probe reads
	filterSegment = 256 << 10 // bytes that are cached together
	// readCostBytes is the number of bytes that cost about as much to copy as one more read.
	readCostBytes = 4 << 10
	// reviewProbesMin keeps the first few gets from loading a filter, however small it is.
	reviewProbesMin = 16
	// rateReviews is the number of reviews over which a file's share of the probes is averaged.
	rateReviews = 256
)

// keyFilter is the Bloom filter of a key file. Until a file has had enough lookups to pay for
// streaming its filter once, it has no keyFilter, and each lookup reads a key block. From then on, a
// probe uses a cached segment, or reads one piece.
type keyFilter struct {
	pieces
	segments []cache.Slot[bloom.SplitBlockFilter]
}

// probeRate measures a file's share of the probes of all files.
type probeRate struct {
	recent atomic.Int64 // probes since the last review
	mu     struct {
		sync.Mutex
		own, all float64 // decaying sums of probes
		clock    int64   // Cache.probes at the last review
	}
}

// share adds the probes of a review, and returns the average over about window probes.
func (p *probeRate) share(probes, clock, window int64) float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	m := &p.mu
	elapsed := probes // unknown at the first review, which the second corrects
	if m.clock > 0 {
		elapsed = max(probes, clock-m.clock)
	}
	kept := float64(window) / float64(window+probes)
	m.own = m.own*kept + float64(probes)
	m.all = m.all*kept + float64(elapsed)
	m.clock = clock
	return m.own / m.all
}

// filterFor counts n probes, and returns the filter for them, or nil. Whenever the probes would
// have paid for reading the complete filter, it reviews what is cached.
func (k *keysFile) filterFor(footer *keyFooter, n int, a access) (*keyFilter, error) {
	if k.cache == nil || k.isRemote() { // there, a piece of the filter costs as much as the key's block
		return nil, nil
	}
	size := footer.sections[sectionBloom].size
	clock := k.cache.probes.Add(int64(n))
	probes := k.probes.recent.Add(int64(n))
	due := reviewProbesMin + size/readCostBytes
	if f := k.filter.Get(); probes >= due && a == cachedOnly && (f == nil || f.segments[len(f.segments)-1].Get() == nil) {
		return nil, ErrNotCached // otherwise gets that the operating system's cache serves would never load it
	}
	if probes < due || a == cachedOnly || !k.probes.recent.CompareAndSwap(probes, 0) {
		return k.filter.Get(), nil
	}
	return k.loadFilter(footer, cache.Filter(k.probes.share(probes, clock, rateReviews*due), size))
}

// loadFilter caches as much of the filter as its class allows. It returns nil if not even the
// checksums fit.
func (k *keysFile) loadFilter(footer *keyFooter, class cache.Class) (*keyFilter, error) {
	// Summing the pieces streams the complete filter, which is wasted if the sums cannot be kept.
	filter := k.filter.Get()
	if filter == nil {
		size := footer.sections[sectionBloom].size
		segments := (size + filterSegment - 1) / filterSegment
		memory := int64(unsafe.Sizeof(*filter)) + 4*size/filterPiece + slotBytes*segments
		if !k.cache.Shared().Admits(memory, cache.Index) {
			return nil, nil
		}
		summed, err := k.sumPieces(footer, sectionBloom, filterPiece)
		if err != nil {
			return nil, err
		}
		fresh := &keyFilter{pieces: summed, segments: make([]cache.Slot[bloom.SplitBlockFilter], segments)}
		filter = keep(k.cache, k.sharedFile, &k.filter, fresh, memory)
	}

	// A segment that is cached in another class is put again, without a read, so that its priority
	// follows the file's share of the probes.
	parent := k.filter.Parent(filter)
	for i := range filter.segments {
		slot := &filter.segments[i]
		size := int64(min(filterSegment, filter.size-i*filterSegment))
		if old, ok := slot.Class(); (ok && old == class) || (!ok && !parent.Admits(size, class)) {
			continue
		}

		segment := slot.Get()
		if segment == nil {
			segment = new(make(bloom.SplitBlockFilter, size/bloom.BlockSize))
			if err := filter.read(segment.Bytes(), i*filterSegment); err != nil {
				return nil, fmt.Errorf("section %d: %w", sectionBloom, err)
			}
		}
		slot.PutUnder(parent, segment, size, class)
	}
	return filter, nil
}

// filterBlock returns the block for a hash in a filter of size bytes.
func filterBlock(hash uint64, size int) uint64 {
	return hash >> 32 * (uint64(size) / bloom.BlockSize) >> 32
}

const segmentBlocks = filterSegment / bloom.BlockSize

// excludes reports whether a cached segment proves that the key is absent. f may be nil.
func (f *keyFilter) excludes(hash uint64) bool {
	if f == nil {
		return false
	}
	b := f.cachedBlock(hash)
	return b != nil && !b.Check(uint32(hash))
}

// cachedBlock returns the block for a hash, or nil.
func (f *keyFilter) cachedBlock(hash uint64) *bloom.Block {
	block := filterBlock(hash, f.size)
	if segment := f.segments[block/segmentBlocks].Get(); segment != nil {
		return &(*segment)[block%segmentBlocks]
	}
	return nil
}

// probeGroup is the number of blocks that are prefetched together, so that the CPU's cache misses
// overlap.
const probeGroup = 64

// prober filters many keys at once, and reuses its buffers.
type prober struct {
	passed   []uint32
	uncached []uint64 // a block of the filter in the high half, and an index of passed in the low
	buf      bloom.SplitBlockFilter
	touched  bloom.Word // keeps the compiler from eliminating loads that only prefetch
}

// filter returns those of the positions whose keys may be present. The result is valid until the
// next call.
func (p *prober) filter(f *keyFilter, hashes []uint64, at []uint32, noWait bool) ([]uint32, error) {
	p.passed = p.passed[:0]
	p.uncached = p.uncached[:0]
	var blocks [probeGroup]*bloom.Block
	for ; len(at) > 0; at = at[min(probeGroup, len(at)):] {
		group := at[:min(probeGroup, len(at))]
		for k, i := range group {
			blocks[k] = f.cachedBlock(hashes[i])
		}
		for _, b := range blocks[:len(group)] {
			if b != nil {
				p.touched += b[0]
			}
		}
		for k, i := range group {
			if blocks[k] == nil {
				p.uncached = append(p.uncached, filterBlock(hashes[i], f.size)<<32|uint64(len(p.passed)))
			} else if !blocks[k].Check(uint32(hashes[i])) {
				continue
			}
			p.passed = append(p.passed, i)
		}
	}
	if len(p.uncached) == 0 {
		return p.passed, nil
	}
	return p.filterUncached(f, hashes, noWait)
}

// filterUncached reads the pieces in file order, and those that are close to each other at once.
func (p *prober) filterUncached(f *keyFilter, hashes []uint64, noWait bool) ([]uint32, error) {
	const absent = math.MaxUint32
	pieceOf := func(probe uint64) int { return int(probe>>32) * bloom.BlockSize &^ (filterPiece - 1) }
	slices.Sort(p.uncached)
	for rest := p.uncached; len(rest) > 0; {
		from := pieceOf(rest[0])
		n := 1
		for n < len(rest) && pieceOf(rest[n])-pieceOf(rest[n-1]) <= readCostBytes && pieceOf(rest[n])-from < streamBytes {
			n++
		}
		p.buf = grow(p.buf, (min(pieceOf(rest[n-1])+filterPiece, f.size)-from)/bloom.BlockSize)
		if err := f.readUnless(noWait, p.buf.Bytes(), from); err == ErrNotCached {
			return nil, err
		} else if err != nil {
			return nil, fmt.Errorf("section %d: %w", sectionBloom, err)
		}
		for _, probe := range rest[:n] {
			if i := &p.passed[uint32(probe)]; !p.buf[int(probe>>32)-from/bloom.BlockSize].Check(uint32(hashes[*i])) {
				*i = absent
			}
		}
		rest = rest[n:]
	}
	return slices.DeleteFunc(p.passed, func(i uint32) bool { return i == absent }), nil
}
