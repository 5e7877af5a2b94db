package cold

// Reads the blocks of one object, through the cache.

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"nyala/store/internal/cache"
)

// Object is a file in cold storage. It is safe for concurrent use.
type Object struct {
	reader   *Reader
	location string
	size     int64
	failed   func(error) // gets the errors of requests
	mu       struct {
		sync.Mutex
		blocks   []block // nil until the first read, because most objects are never read
		runs     []run   // the most recent last
		isClosed bool
	}
}

type block struct {
	cached  cache.Slot[[]byte]
	pending *request // that includes it, or nil
}

// request fetches consecutive blocks.
type request struct {
	first  int
	done   chan struct{} // closed when the other fields are set
	blocks [][]byte
	err    error
}

// run is a sequence of reads, each of which began where the previous one ended. A merge has one for each column.
type run struct {
	next, bytes int64
	// unannounced is set once a read has found its blocks not requested. Until then the reader is taken to
	// request what it needs, as a scan does, which is better than a guess.
	unannounced bool
}

// runsMax bounds the runs of an object. The columns of a wider scan are too short to be read ahead.
const runsMax = 64

// Object returns an object of a known size. It sends no request.
func (r *Reader) Object(location string, size int64, failed func(error)) *Object {
	return &Object{reader: r, location: location, size: size, failed: failed}
}

// has reports whether n bytes at off are within the object.
func (o *Object) has(off, n int64) bool { return off >= 0 && n > 0 && n <= o.size-off }

// blocksOf returns the blocks [first, end) that have n bytes at off.
func blocksOf(off, n int64) (first, end int) {
	return int(off / BlockBytes), int((off+n-1)/BlockBytes) + 1
}

// copyBlock copies the part of block i that overlaps b, which is at off.
func copyBlock(b []byte, off int64, i int, block []byte) {
	start := int64(i) * BlockBytes
	copy(b[max(start-off, 0):], block[max(off-start, 0):])
}

// read fills b. It requests all blocks that it lacks at once, and more if it continues a run.
func (o *Object) read(b []byte, off int64) error {
	if !o.has(off, int64(len(b))) {
		return fmt.Errorf("%s: got a read of %d bytes at %d, want a part of its %d", o.location, len(b), off, o.size)
	}
	first, end := blocksOf(off, int64(len(b)))
	o.mu.Lock()
	isMiss := o.lacksLocked(first, end)
	cached, pending := o.requestLocked(first, end)
	o.readAheadLocked(off, int64(len(b)), isMiss)
	o.mu.Unlock()
	var limit <-chan time.Time
	for i, block := range cached {
		if q := pending[i]; q != nil {
			if limit == nil && !strings.HasPrefix(o.location, "s3://") {
				limit = time.After(waitLimit)
			}
			select {
			case <-q.done:
			case <-limit:
				return Unavailable(fmt.Errorf("read %s: no response within %s", o.location, waitLimit))
			}
			if q.err != nil {
				return q.err
			}
			block = q.blocks[first+i-q.first]
		}
		copyBlock(b, off, first+i, block)
	}
	return nil
}

// readCached fills b if all its blocks are in the cache, and reports whether they are.
func (o *Object) readCached(b []byte, off int64) bool {
	o.mu.Lock()
	blocks := o.mu.blocks
	o.mu.Unlock()
	if blocks == nil {
		return false
	}
	first, end := blocksOf(off, int64(len(b)))
	for i := first; i < end; i++ {
		block := blocks[i].cached.Get()
		if block == nil {
			return false
		}
		copyBlock(b, off, i, *block)
	}
	return true
}

// prefetch requests the blocks of n bytes at off, unless too many are on their way.
func (o *Object) prefetch(off, n int64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if first, end := blocksOf(off, n); o.reader.mayPrefetch() && o.lacksLocked(first, end) {
		o.requestLocked(first, end)
	}
}

// lacksLocked reports whether one of the blocks [first, end) is neither cached nor requested.
func (o *Object) lacksLocked(first, end int) bool {
	for i := first; i < end; i++ {
		if o.mu.blocks == nil || (o.mu.blocks[i].pending == nil && o.mu.blocks[i].cached.Get() == nil) {
			return true
		}
	}
	return false
}

// readAheadLocked notes a read. The bytes that are requested ahead of a run grow with it, so it fetches
// at most twice what it reads in vain.
func (o *Object) readAheadLocked(off, n int64, isMiss bool) {
	r := run{next: off + n, bytes: n, unannounced: isMiss}
	oldest := 0
	for i, earlier := range o.mu.runs {
		if earlier.next == off {
			r.bytes += earlier.bytes
			r.unannounced = r.unannounced || earlier.unannounced
			oldest = i
		}
	}
	if r.bytes > n || len(o.mu.runs) == runsMax {
		o.mu.runs = append(o.mu.runs[:oldest], o.mu.runs[oldest+1:]...)
	}
	o.mu.runs = append(o.mu.runs, r)
	ahead := min(2*r.bytes, o.reader.readAheadMax(), o.size-r.next)
	if !r.unannounced || r.bytes < BlockBytes/2 || ahead == 0 || !o.reader.mayPrefetch() {
		return
	}
	// It waits until half of the blocks ahead are used up, so that each request is large.
	if o.lacksLocked(blocksOf(r.next+ahead/2, 1)) {
		o.requestLocked(blocksOf(r.next, ahead))
	}
}

// requestLocked returns, for each of the blocks [first, end), either its bytes or a request that includes it.
func (o *Object) requestLocked(first, end int) (cached [][]byte, pending []*request) {
	if o.mu.blocks == nil {
		_, n := blocksOf(0, o.size)
		o.mu.blocks = make([]block, n)
	}
	cached, pending = make([][]byte, end-first), make([]*request, end-first)
	for i := range cached {
		b := &o.mu.blocks[first+i]
		if bytes := b.cached.Get(); bytes != nil {
			cached[i] = *bytes
		} else {
			pending[i] = b.pending
		}
	}
	lacks := func(i int) bool { return i < len(cached) && cached[i] == nil && pending[i] == nil }
	for i := range cached {
		if !lacks(i) {
			continue
		}
		q := &request{first: first + i, done: make(chan struct{})}
		n := 0
		for ; lacks(i+n) && n < requestBytes/BlockBytes; n++ {
			pending[i+n], o.mu.blocks[first+i+n].pending = q, q
		}
		if !o.reader.start(int64(n)*BlockBytes, func() { o.fetch(q, n) }) {
			o.finishLocked(q, n, Unavailable(errStopping))
		}
	}
	return cached, pending
}

// fetch runs a request for n blocks. Each has its own memory, so that an eviction frees it.
func (o *Object) fetch(q *request, n int) {
	for i := range n {
		q.blocks = append(q.blocks, make([]byte, min(BlockBytes, o.size-int64(q.first+i)*BlockBytes)))
	}
	err := o.request(int64(q.first)*BlockBytes, q.blocks...)
	o.mu.Lock()
	defer o.mu.Unlock()
	o.finishLocked(q, n, err)
}

func (o *Object) finishLocked(q *request, n int, err error) {
	for i := range n {
		b := &o.mu.blocks[q.first+i]
		b.pending = nil
		if err == nil && !o.mu.isClosed {
			b.cached.Put(o.reader.options.Cache, new(q.blocks[i]), int64(cap(q.blocks[i])), cache.Page)
		}
	}
	q.err = err
	close(q.done)
}

func (o *Object) request(off int64, into ...[]byte) error {
	err := o.reader.options.Request(o.reader.ctx, o.location, off, into...)
	if err != nil {
		o.failed(err)
		return Unavailable(err)
	}
	return nil
}

// forget removes the blocks of n bytes at off from the cache, because they may be corrupt.
func (o *Object) forget(off int64, n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	first, end := blocksOf(off, int64(n))
	for i := max(first, 0); i < min(end, len(o.mu.blocks)); i++ {
		o.mu.blocks[i].cached.Drop()
	}
}

// close removes all blocks from the cache, which a purge relies on.
func (o *Object) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.mu.isClosed = true
	for i := range o.mu.blocks {
		o.mu.blocks[i].cached.Drop()
	}
}
