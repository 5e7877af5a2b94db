package fetch

// Decompression with a bound on the memory of fetched batches.

import (
	"errors"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Decompressor bounds the decompressed size of fetched batches: a hundred kilobytes can
// expand to a gigabyte.
//
// A batch that expands to more than BatchBytesMax fails with kgo.ErrMaxDecompress. Once the
// batches since the last poll exceed bytesMax, further batches are rejected until the next poll.
// The client treats that as a corrupt batch at the end of a fetch: it returns the preceding records
// and refetches the batch. The first batch after a poll is never rejected, so every partition makes
// progress.
type Decompressor struct {
	library        func() (kgo.Decompressor, error) // creates it on first use
	pool           *recordPool
	bytesMax       int64
	bytesSincePoll atomic.Int64 // decompressed bytes since the last poll
	bytesMost      atomic.Int64 // the peak of bytesSincePoll
}

// BatchBytesMax bounds the decompressed size of one batch. It exceeds the largest record that a
// table accepts.
const BatchBytesMax = 64 << 20

// ErrPollFull rejects a batch until the next poll.
var ErrPollFull = errors.New("ingest: this poll has reached its decompression limit")

// NewDecompressor returns a decompressor whose pool retains at most poolBytes, and that defers batches
// once a poll has more than pollBytes.
func NewDecompressor(poolBytes, pollBytes int64) *Decompressor {
	pool := newRecordPool(poolBytes)
	library := sync.OnceValues(func() (kgo.Decompressor, error) { return newLibraryDecompressor(pool) })
	return &Decompressor{library: library, pool: pool, bytesMax: pollBytes}
}

// Pool returns the pool to pass to the client, so that it returns the memory of recycled records.
func (f *Decompressor) Pool() kgo.Pool { return f.pool }

// Decompress implements kgo.Decompressor.
func (f *Decompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if f.bytesSincePoll.Load() > f.bytesMax {
		return nil, ErrPollFull
	}

	var out []byte
	var err error
	whole := false
	if codec == kgo.CodecLz4 {
		out, whole = f.pool.decompressLZ4(src)
	}
	if !whole {
		var library kgo.Decompressor
		if library, err = f.library(); err == nil {
			out, err = library.Decompress(src, codec)
		}
	}

	since := f.bytesSincePoll.Add(int64(len(out)))
	for most := f.bytesMost.Load(); since > most && !f.bytesMost.CompareAndSwap(most, since); most = f.bytesMost.Load() {
	}
	return out, err
}

// Polled must be called after each poll, which returns everything that was fetched.
func (f *Decompressor) Polled() { f.bytesSincePoll.Store(0) }

// Peak returns the most bytes that were decompressed between two polls.
func (f *Decompressor) Peak() int64 { return f.bytesMost.Load() }
