package fetch

// Adaptive fetch sizes, based on the decompressed size of earlier fetches.

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Size chooses how many bytes to fetch, so that the fetched batches stay near a memory target.
//
// The client decompresses an entire fetch before it can be polled, so a batch's size in memory is
// known only afterwards. A new client starts with small fetches and adapts. Kafka still returns a
// batch that exceeds the requested size, on its own; otherwise a partition could stall.
type Size struct {
	target int64 // bytes in memory, for the fetches of all brokers combined
	max    int32 // bytes on the wire
	mu     struct {
		sync.Mutex
		wire, memory int64          // bytes of the batches since the last Adjust
		brokers      map[int32]bool // brokers that sent them
		// bytes in memory per byte on the wire; rises immediately and decays slowly
		growth float64
		bytes  int32    // size of the next fetch
		last   [2]int32 // the last result of Adjust
	}
}

// The largest sizes of a fetch, on the wire.
const (
	BytesMax          = 16 << 20  // for all partitions of a broker
	PartitionBytesMax = 512 << 10 // small enough to stay in cache until it is decoded
)

const (
	bytesMin   = 64 << 10
	bytesFirst = 1 << 20 // for a new client
	// for a new client with little memory; below this, a broker may keep serving the same few
	// partitions
	bytesFair  = 192 << 10
	firstShare = 8 // divisor of the largest fetch, while the expansion is unknown
	// Each partition gets an equal share of a fetch, within these bounds. With more partitions,
	// serving all of them takes several fetches, and the broker rotates among them. Smaller shares
	// would yield chunks that are too small.
	partitionsMin = 8
	partitionsMax = 32
	growthDecay   = 0.9
)

// NewSize returns a Size that aims at target bytes in memory.
func NewSize(target int64) *Size {
	f := &Size{target: target, max: int32(min(BytesMax, max(target, bytesMin)))}
	f.mu.brokers = map[int32]bool{}
	f.mu.growth = 1
	f.mu.bytes = min(f.max, bytesFirst, max(bytesFair, f.max/firstShare))
	return f
}

// First returns the sizes of a new client's fetches, in all and for one partition.
func (f *Size) First() (bytes, partition int32) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.bytes, partitionOf(f.mu.bytes, 0)
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (f *Size) OnFetchBatchRead(meta kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.wire += int64(m.CompressedBytes)
	f.mu.memory += int64(m.UncompressedBytes) + int64(m.NumRecords)*RecordStructBytes
	if m.CompressionType != 0 { // the decompression buffer may be larger than its content
		f.mu.memory += max(0, int64(decompressBufferSize(m.CompressedBytes)-m.UncompressedBytes))
	}
	f.mu.brokers[meta.NodeID] = true
}

// Adjust is called after each poll. It returns the sizes for the next fetches, and whether they
// changed.
func (f *Size) Adjust(partitions int) (bytes, partition int32, changed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.wire > 0 {
		f.mu.growth = max(float64(f.mu.memory)/float64(f.mu.wire), growthDecay*f.mu.growth)
		want := float64(f.target) / f.mu.growth / float64(max(len(f.mu.brokers), 1))
		want = max(bytesMin, min(want, float64(f.max), 2*float64(f.mu.bytes)))
		f.mu.bytes = int32(want)
		f.mu.wire, f.mu.memory = 0, 0
		clear(f.mu.brokers)
	}
	bytes, partition = f.mu.bytes, partitionOf(f.mu.bytes, partitions)
	changed = f.mu.last != [2]int32{bytes, partition}
	f.mu.last = [2]int32{bytes, partition}
	return bytes, partition, changed
}

func partitionOf(bytes int32, partitions int) int32 {
	return min(PartitionBytesMax, bytes/int32(min(max(partitions, partitionsMin), partitionsMax)))
}

// RecordStructBytes is the overhead of the client's record, including the pool's rounding.
const RecordStructBytes = 256
