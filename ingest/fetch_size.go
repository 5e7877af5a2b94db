package ingest

// Adaptive fetch sizes, based on the decompressed size of earlier fetches, and detection of a
// partition queue that drains too fast to be worth pausing.

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// fetchSize chooses how many bytes to fetch, so that the fetched batches stay near a memory target.
//
// The client decompresses an entire fetch before it can be polled, so a batch's size in memory is
// known only afterwards. A new client starts with small fetches and adapts. Kafka still returns a
// batch that exceeds the requested size, on its own; otherwise a partition could stall.
type fetchSize struct {
	target int64 // bytes in memory, for the fetches of all brokers combined
	max    int32 // bytes on the wire
	mu     struct {
		sync.Mutex
		wire, memory int64          // bytes of the batches since the last adjust
		brokers      map[int32]bool // brokers that sent them
		// bytes in memory per byte on the wire; rises immediately and decays slowly
		growth float64
		bytes  int32    // size of the next fetch
		last   [2]int32 // the last result of adjust
	}
}

const (
	fetchBytesMin   = 64 << 10
	fetchBytesMax   = 16 << 20 // per fetch, which covers all partitions of a broker
	fetchBytesFirst = 1 << 20  // for a new client
	// for a new client with little memory; below this, a broker may keep serving the same few
	// partitions
	fetchBytesFair      = 192 << 10
	firstShare          = 8         // divisor of the largest fetch, while the expansion is unknown
	fetchPartitionBytes = 512 << 10 // small enough to stay in cache until it is decoded
	// Each partition gets an equal share of a fetch, within these bounds. With more partitions,
	// serving all of them takes several fetches, and the broker rotates among them. Smaller shares
	// would yield chunks that are too small.
	fetchPartitionsMin = 8
	fetchPartitionsMax = 32
	growthDecay        = 0.9
)

func newFetchSize(target int64) *fetchSize {
	f := &fetchSize{target: target, max: int32(min(fetchBytesMax, max(target, fetchBytesMin)))}
	f.mu.brokers = map[int32]bool{}
	f.mu.growth = 1
	f.mu.bytes = min(f.max, fetchBytesFirst, max(fetchBytesFair, f.max/firstShare))
	return f
}

// OnFetchBatchRead implements kgo.HookFetchBatchRead.
func (f *fetchSize) OnFetchBatchRead(meta kgo.BrokerMetadata, _ string, _ int32, m kgo.FetchBatchMetrics) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.wire += int64(m.CompressedBytes)
	f.mu.memory += int64(m.UncompressedBytes) + int64(m.NumRecords)*recordStructBytes
	if m.CompressionType != 0 { // the decompression buffer may be larger than its content
		f.mu.memory += max(0, int64(decompressBufferSize(m.CompressedBytes)-m.UncompressedBytes))
	}
	f.mu.brokers[meta.NodeID] = true
}

// adjust is called after each poll. It returns the sizes for the next fetches, and whether they
// changed.
func (f *fetchSize) adjust(partitions int) (bytes, partition int32, changed bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mu.wire > 0 {
		f.mu.growth = max(float64(f.mu.memory)/float64(f.mu.wire), growthDecay*f.mu.growth)
		want := float64(f.target) / f.mu.growth / float64(max(len(f.mu.brokers), 1))
		want = max(fetchBytesMin, min(want, float64(f.max), 2*float64(f.mu.bytes)))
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
	return min(fetchPartitionBytes, bytes/int32(min(max(partitions, fetchPartitionsMin), fetchPartitionsMax)))
}

// queueSpeed times the rounds in which half of PartitionBytes is decided.
//
// A paused partition is resumed with that half still queued, and joins only the next fetch. If the
// broker's other partitions are idle, that is a full fetch wait away, so a queue that drains sooner
// would stall most of the time. It does not need pausing either: it delays others by less than that
// wait, and awaitMemory bounds the memory.
type queueSpeed struct {
	since time.Time     // when the current round started
	bytes int64         // decided in the current round
	last  time.Duration // duration of the previous round
	known bool          // last is valid
}

// begin starts a round.
func (q *queueSpeed) begin(now time.Time) { q.since, q.bytes = now, 0 }

// decided counts bytes towards a round of that size.
func (q *queueSpeed) decided(now time.Time, bytes, round int64) {
	q.bytes += bytes
	if q.bytes >= round {
		q.last, q.known = now.Sub(q.since), true
		q.begin(now)
	}
}

// within reports whether both the previous round and the current one so far took less than wait.
func (q *queueSpeed) within(now time.Time, wait time.Duration) bool {
	return q.known && max(q.last, now.Sub(q.since)) < wait
}
