package cold

// The Reader, which owns a node's requests.

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"nyala/internal/codes"
	"nyala/store/internal/cache"
	"nyala/store/rowset"
)

const (
	// BlockBytes is the unit of requests and of the cache. A smaller request is hardly faster.
	BlockBytes = 256 << 10
	// requestBytes is the size of a request of a sequential read. Its transfer takes about as long as its latency.
	requestBytes = 4 << 20
	// waitLimit ends the wait for a read of a directory, because nothing interrupts a read of a hung mount. A
	// request to a bucket ends by itself when it stops making progress.
	waitLimit = 25 * time.Second

	// The blocks on their way to the cache may use this fraction of the memory, and those that are ahead of
	// one sequential read that one. More would be evicted before they are read.
	prefetchShare, readAheadShare = 16, 128
	// prefetchMin lets a get request the pages of all its columns together, however little memory there is.
	prefetchMin = 8 << 20
	// scanAheadMax lets scans read 2 GB a second with a latency of 30 ms.
	scanAheadMax = 128 << 20
)

// Options are the dependencies of a Reader.
type Options struct {
	// Request fills the buffers with consecutive bytes of an object. It must fail if it makes no progress.
	Request func(ctx context.Context, location string, off int64, into ...[]byte) error
	Cache   *cache.Cache
	Memory  int64             // the node's budget
	Lend    func(bytes int64) // accounts for the blocks of a request, or releases them if bytes is negative
}

// Reader reads the objects of a node's tablets. It is safe for concurrent use.
type Reader struct {
	options  Options
	ctx      context.Context // done once the Reader is closed
	cancel   context.CancelFunc
	inFlight atomic.Int64 // bytes that have been requested
	ahead    rowset.ReadAhead
	mu       struct {
		sync.Mutex
		requests sync.WaitGroup // none is added once ctx is done
	}
}

// NewReader returns a Reader, which the caller must close.
func NewReader(o Options) *Reader {
	r := &Reader{options: o}
	r.ahead.Bytes = min(r.inFlightMax()/4*3, scanAheadMax)
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// Cancel makes all current and later reads fail.
func (r *Reader) Cancel() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cancel()
}

// Close cancels the requests, and waits for them.
func (r *Reader) Close() {
	r.Cancel()
	r.mu.requests.Wait()
}

// Busy reports whether a request is in flight.
func (r *Reader) Busy() bool { return r.inFlight.Load() > 0 }

// ReadAhead returns what the node's scans may request before they need it.
func (r *Reader) ReadAhead() *rowset.ReadAhead { return &r.ahead }

func (r *Reader) inFlightMax() int64 { return max(r.options.Memory/prefetchShare, prefetchMin) }
func (r *Reader) mayPrefetch() bool  { return r.inFlight.Load() < r.inFlightMax() }

func (r *Reader) readAheadMax() int64 {
	return min(max(r.options.Memory/readAheadShare, BlockBytes), requestBytes)
}

// start runs a request of this many bytes in a goroutine. It returns false if the Reader is closed.
func (r *Reader) start(bytes int64, request func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return false
	}
	r.inFlight.Add(bytes)
	r.mu.requests.Go(func() {
		defer r.inFlight.Add(-bytes)
		r.options.Lend(bytes)
		defer r.options.Lend(-bytes)
		request()
	})
	return true
}

var errStopping = errors.New("the node is stopping")

// Unavailable returns the error of a failed read. It does not wrap its cause, because callers would take a
// missing or corrupt object for damage of the local disk.
func Unavailable(cause error) error {
	if errors.Is(cause, rowset.ErrUnavailable) {
		return cause
	}
	return codes.Errorf(codes.ColdUnavailable, "%w: %s", rowset.ErrUnavailable, cause.Error())
}

// Stream reads an entire object, without the cache.
func (o *Object) Stream() io.Reader { return &stream{object: o} }

type stream struct {
	object *Object
	off    int64 // of the next request
	buffer []byte
	unread []byte // the rest of buffer
}

// Read implements io.Reader.
func (s *stream) Read(b []byte) (int, error) {
	if len(s.unread) == 0 {
		n := min(requestBytes, s.object.size-s.off)
		if n == 0 {
			return 0, io.EOF
		}
		if s.buffer == nil {
			s.buffer = make([]byte, n)
		}
		if err := s.object.request(s.off, s.buffer[:n]); err != nil {
			return 0, err
		}
		s.off += n
		s.unread = s.buffer[:n]
	}
	n := copy(b, s.unread)
	s.unread = s.unread[n:]
	return n, nil
}
