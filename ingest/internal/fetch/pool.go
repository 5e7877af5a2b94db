package fetch

// The memory pool for fetched batches and their records.

import (
	"math/bits"
	"sync"
	"sync/atomic"
	"unsafe"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/offsets/assert"
)

// Recycle returns the memory of records to their pool. They must not be used afterwards.
func Recycle(records []*kgo.Record) {
	for _, r := range records {
		r.Recycle()
	}
}

// recordPool provides the client's memory for decompressed batches and their records. The client
// returns a batch's memory once all its records are recycled. There is one free list per power of
// two.
type recordPool struct {
	limit      int64        // maximum bytes that the pool retains
	lz4Percent atomic.Int64 // the last LZ4 frame's content, in percent of the frame; 0 before the first
	mu         struct {
		sync.Mutex
		held    int64
		takes   int64
		bytes   [poolClasses]freeList[byte]
		records [poolClasses]freeList[kgo.Record]
	}
}

const (
	poolClasses   = 24 // up to 8 MiB, or 8 Mi records; larger ones are not kept
	poolBytesMin  = 12 // class of the smallest buffer, 4 KiB
	poolExpected  = 4  // expected decompression ratio
	poolIdleTakes = 1000
)

func newRecordPool(limit int64) *recordPool { return &recordPool{limit: limit} }

// class returns the exponent of the smallest power of two that is at least n.
func class(n int) int { return bits.Len(uint(max(n, 1) - 1)) }

// freeList holds the free buffers of one class.
type freeList[T any] struct {
	free     [][]T
	lastUsed int64 // value of takes when this list was last used
}

// take removes a buffer from a free list. It returns nil if the list is empty.
func take[T any](p *recordPool, l *freeList[T], size int) []T {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.mu.takes++
	l.lastUsed = p.mu.takes
	n := len(l.free)
	if n == 0 {
		return nil
	}
	last := l.free[n-1]
	l.free[n-1] = nil
	l.free = l.free[:n-1]
	p.mu.held -= int64(cap(last) * size)
	return last
}

// put adds a buffer to a free list. If the pool is full, it first empties the idle lists; if it is
// still full, the buffer is dropped.
func put[T any](p *recordPool, l *freeList[T], v []T, size int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := int64(cap(v) * size)
	if p.mu.held+n > p.limit {
		for c := range poolClasses {
			evictIdle(p, &p.mu.bytes[c], 1)
			evictIdle(p, &p.mu.records[c], recordSize)
		}
	}
	if p.mu.held+n <= p.limit {
		l.free = append(l.free, v[:0])
		p.mu.held += n
	}
}

// evictIdle empties a list that was not used in the last poolIdleTakes takes.
func evictIdle[T any](p *recordPool, l *freeList[T], size int) {
	if p.mu.takes-l.lastUsed < poolIdleTakes {
		return
	}
	for _, v := range l.free {
		p.mu.held -= int64(cap(v) * size)
	}
	l.free = nil
}

// recordSize is the size of the client's record.
const recordSize = int(unsafe.Sizeof(kgo.Record{}))

// decompressBufferSize returns the initial buffer size for a batch with that many compressed bytes.
// The buffer grows if the batch needs more.
func decompressBufferSize(compressed int) int {
	c := max(class(compressed*poolExpected), poolBytesMin)
	if c >= poolClasses {
		return compressed * poolExpected
	}
	return 1 << c
}

// GetDecompressBytes implements kgo.PoolDecompressBytes.
func (p *recordPool) GetDecompressBytes(compressed []byte, _ kgo.CompressionCodecType) []byte {
	return p.buffer(decompressBufferSize(len(compressed)))
}

// buffer returns an empty buffer with a capacity of at least n bytes.
func (p *recordPool) buffer(n int) []byte {
	c := max(class(n), poolBytesMin)
	if c >= poolClasses {
		return make([]byte, 0, n)
	}
	if b := take(p, &p.mu.bytes[c], 1); b != nil {
		return b
	}
	return make([]byte, 0, 1<<c)
}

// PutDecompressBytes implements kgo.PoolDecompressBytes.
func (p *recordPool) PutDecompressBytes(b []byte) {
	c := bits.Len(uint(cap(b))) - 1 // it is at least as large as any request for this class
	if c < poolBytesMin || c >= poolClasses {
		return
	}
	if assert.Invariants { // poison it, to expose reads of recycled records
		b = b[:cap(b)]
		for i := range b {
			b[i] = 0xA5
		}
	}
	put(p, &p.mu.bytes[c], b, 1)
}

// GetRecords implements kgo.PoolRecords.
func (p *recordPool) GetRecords(n int) []kgo.Record {
	c := max(class(n), 4)
	if c >= poolClasses {
		return make([]kgo.Record, 0, n)
	}
	if r := take(p, &p.mu.records[c], recordSize); r != nil {
		return r
	}
	return make([]kgo.Record, 0, 1<<c)
}

// PutRecords implements kgo.PoolRecords.
func (p *recordPool) PutRecords(r []kgo.Record) {
	c := bits.Len(uint(cap(r))) - 1
	if c < 0 || c >= poolClasses {
		return
	}
	put(p, &p.mu.records[c], r, recordSize)
}
