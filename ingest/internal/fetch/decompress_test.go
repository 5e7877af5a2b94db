package fetch

import (
	"bytes"
	"errors"
	"runtime"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestDecompressionIsBounded checks, for every codec, that batches up to the limit are
// decompressed, that larger ones are rejected without being allocated, and that batches beyond a
// poll's limit are deferred.
func TestDecompressionIsBounded(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	f := NewDecompressor(1<<20, 1000)
	for name, codec := range map[string]kgo.CompressionCodec{"gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(),
		"lz4": kgo.Lz4Compression(), "zstd": kgo.ZstdCompression()} {
		sizes := []int{BatchBytesMax, BatchBytesMax + 1, 2 * BatchBytesMax}
		for _, size := range sizes {
			c, err := kgo.DefaultCompressor(codec)
			if err != nil {
				t.Fatal(err)
			}
			small, kind := c.Compress(new(bytes.Buffer), make([]byte, size))
			f.Polled()
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			out, err := f.Decompress(small, kind)
			runtime.ReadMemStats(&after)
			if size > BatchBytesMax && !errors.Is(err, kgo.ErrMaxDecompress) || size <= BatchBytesMax && (err != nil || len(out) != size) {
				t.Errorf("%s: %d bytes became %d, %v", name, size, len(out), err)
			}
			// the cost of a codec's first use: lz4 has two blocks of 4 MiB, and is tried with small
			// buffers
			const own = 16<<20 + 2*lz4BufferMax
			if made := after.TotalAlloc - before.TotalAlloc; made > 8*BatchBytesMax+own {
				t.Errorf("%s: %d bytes were allocated for a batch of %d", name, made, size)
			}
			if size == BatchBytesMax {
				if _, err := f.Decompress(small, kind); !errors.Is(err, ErrPollFull) {
					t.Errorf("%s: a second batch: %v", name, err)
				}
			}
		}
	}
}

func TestBatchesBeyondThePollsLimitWaitForTheNextPoll(t *testing.T) {
	compressor, err := kgo.DefaultCompressor(kgo.Lz4Compression())
	if err != nil {
		t.Fatal(err)
	}
	batch, codec := compressor.Compress(new(bytes.Buffer), make([]byte, 2000))
	d := NewDecompressor(1<<20, 1000)
	for poll := range 2 {
		if out, err := d.Decompress(batch, codec); err != nil || len(out) != 2000 {
			t.Fatalf("poll %d: the first batch became %d bytes, %v, want 2000", poll, len(out), err)
		}
		if _, err := d.Decompress(batch, codec); !errors.Is(err, ErrPollFull) {
			t.Fatalf("poll %d: the second batch got %v, want ErrPollFull", poll, err)
		}
		d.Polled()
	}
	if d.Peak() != 2000 {
		t.Errorf("got a peak of %d bytes, want 2000", d.Peak())
	}
}
