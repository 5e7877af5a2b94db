package ingest

// Decompression with a bound on the memory of fetched batches.

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/kafkaclient"
)

// boundedDecompressor bounds the decompressed size of fetched batches: a hundred kilobytes can
// expand to a gigabyte.
//
// A batch that expands to more than batchBytesMax cannot be read (session.tooLarge). Once the
// batches since the last poll exceed bytesMax, further batches are rejected until the next poll.
// The client treats that as a corrupt batch at the end of a fetch: it returns the preceding records
// and refetches the batch. The first batch after a poll is never rejected, so every partition makes
// progress.
type boundedDecompressor struct {
	library        func() (kgo.Decompressor, error) // creates it on first use
	pool           *recordPool
	bytesMax       int64
	bytesSincePoll atomic.Int64 // decompressed bytes since the last poll
	bytesMost      atomic.Int64 // the peak of bytesSincePoll
}

// batchBytesMax bounds the decompressed size of one batch. It exceeds recordBytesMax.
const batchBytesMax = 64 << 20

// errFetchFull rejects a batch until the next poll.
var errFetchFull = errors.New("ingest: this poll has reached its decompression limit")

// newBoundedDecompressor returns a decompressor that allocates from pool.
func newBoundedDecompressor(pool *recordPool, limit int64) *boundedDecompressor {
	return &boundedDecompressor{pool: pool, bytesMax: limit, library: sync.OnceValues(func() (kgo.Decompressor, error) {
		return kafkaclient.NewDecompressor(pool, batchBytesMax)
	})}
}

// Decompress implements kgo.Decompressor.
func (f *boundedDecompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if f.bytesSincePoll.Load() > f.bytesMax {
		return nil, errFetchFull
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

// polled must be called after each poll, which returns everything that was fetched.
func (f *boundedDecompressor) polled() { f.bytesSincePoll.Store(0) }

// tooLarge handles an unreadable batch according to the bad record policy: it skips the batch or
// fails the partition. The records are unknown, so skipped offsets become a gap.
func (s *session) tooLarge(o *owner, err *kgo.ErrDecompressTooLarge) {
	why := fmt.Sprintf("batch_too_large: the batch of offsets %d to %d decompresses to more than %d MiB",
		err.Offset, err.NextOffset-1, batchBytesMax>>20)
	if s.options.BadRecords == BadRecordFail {
		o.fail(Failed, why+"; to skip it and record it in nyala.gaps, set on_bad_record: dead_letter")
		return
	}
	s.options.Logger.Warn("offsets lost", "topic", o.topic, "partition", o.source.Partition, "first", err.Offset, "next", err.NextOffset,
		"reason", "batch_too_large")
	s.command(command{kind: skipGap, owner: o, start: err.NextOffset, why: why})
}
