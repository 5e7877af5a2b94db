package fetch

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestFetchSize checks that fetches start small, grow while they stay within the memory target, and
// shrink immediately when they exceed it.
func TestFetchSize(t *testing.T) {
	f := NewSize(8 << 20)
	read := func(broker int32, wire, memory, records int) {
		f.OnFetchBatchRead(kgo.BrokerMetadata{NodeID: broker}, "t", 0,
			kgo.FetchBatchMetrics{CompressedBytes: wire, UncompressedBytes: memory, NumRecords: records})
	}
	bytes, partition, changed := f.Adjust(4)
	if bytes != 1<<20 || partition != 128<<10 || !changed {
		t.Fatal(bytes, partition, changed)
	}
	for range 5 {
		read(1, 1<<20, 1<<20, 0)
		bytes, partition, _ = f.Adjust(4)
	}
	if bytes != 8<<20 || partition != 512<<10 {
		t.Fatalf("%d bytes, %d of a partition, for records that stay as they are", bytes, partition)
	}
	_, _, changed = f.Adjust(4)
	if changed {
		t.Fatal("nothing has changed")
	}
	_, partition, _ = f.Adjust(1000)
	if partition != 8<<20/32 {
		t.Fatalf("%d bytes of each of 1000 partitions", partition)
	}
	read(1, 1<<20, 16<<20, 0)
	bytes, _, _ = f.Adjust(1000)
	if bytes != 512<<10 {
		t.Fatalf("%d bytes when they become 16 times as many", bytes)
	}
	read(1, 1<<20, 16<<20, 0)
	read(2, 1<<20, 16<<20, 0)
	bytes, _, _ = f.Adjust(1000)
	if bytes != 256<<10 {
		t.Fatalf("%d bytes from each of two brokers", bytes)
	}
	read(1, 1<<20, 1<<30, 1<<20)
	bytes, _, _ = f.Adjust(1000)
	if bytes != bytesMin {
		t.Fatalf("%d bytes after a bomb", bytes)
	}
	if tiny := NewSize(1); tiny.mu.bytes != bytesMin {
		t.Fatalf("%d bytes with next to no memory", tiny.mu.bytes)
	}
}
