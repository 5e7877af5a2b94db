package fetch

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/pierrec/lz4/v4"
	"github.com/twmb/franz-go/pkg/kgo"
)

// lz4Library decodes a frame with the library's reader. It ignores checksum errors, because the
// fast path relies on the batch's CRC instead.
func lz4Library(src []byte) ([]byte, error) {
	out, err := io.ReadAll(lz4.NewReader(bytes.NewReader(src)))
	if errors.Is(err, lz4.ErrInvalidFrameChecksum) || errors.Is(err, lz4.ErrInvalidBlockChecksum) ||
		errors.Is(err, lz4.ErrInvalidHeaderChecksum) {
		return nil, errChecksum
	}
	return out, err
}

var errChecksum = errors.New("checksum")

// lz4Differs compares the fast path with the library.
func lz4Differs(src []byte) error {
	got, ok := newRecordPool(1 << 26).decompressLZ4(src)
	if !ok {
		return nil // the library decides
	}
	want, err := lz4Library(src)
	if errors.Is(err, errChecksum) {
		return nil
	}
	if err != nil || !bytes.Equal(got, want) {
		return fmt.Errorf("frame of %d bytes: %d bytes, the library has %d, %v", len(src), len(got), len(want), err)
	}
	return nil
}

func lz4Frames(t testing.TB, content []byte) map[string][]byte {
	frames := map[string][]byte{}
	for _, size := range []lz4.BlockSize{lz4.Block64Kb, lz4.Block256Kb, lz4.Block4Mb} {
		for _, sums := range []bool{false, true} {
			for _, known := range []uint64{0, uint64(len(content))} {
				var b bytes.Buffer
				w := lz4.NewWriter(&b)
				if err := w.Apply(lz4.BlockSizeOption(size), lz4.BlockChecksumOption(sums), lz4.ChecksumOption(sums),
					lz4.SizeOption(known)); err != nil {
					t.Fatal(err)
				}
				if _, err := w.Write(content); err != nil {
					t.Fatal(err)
				}
				if err := w.Close(); err != nil {
					t.Fatal(err)
				}
				frames[fmt.Sprintf("%s, sums %v, size %d", size, sums, known)] = b.Bytes()
			}
		}
	}
	return frames
}

// TestDecompressLZ4 reads frames of every kind: highly compressible, slightly compressible,
// incompressible, empty, and larger than the first buffer.
func TestDecompressLZ4(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	rng := rand.New(rand.NewPCG(1, 2))
	noise := make([]byte, 300_000)
	for i := range noise {
		noise[i] = byte(rng.Uint32())
	}
	contents := map[string][]byte{
		"one byte": {7}, "zeros": make([]byte, 3<<20), "noise": noise,
		"events": bytes.Repeat([]byte(`{"id":17,"url":"https://example.org/a/b","n":1.5}`), 10_000),
		"both":   slices.Concat(noise, make([]byte, 200_000), noise[:70_000]),
	}
	for name, content := range contents {
		for kind, frame := range lz4Frames(t, content) {
			p := newRecordPool(1 << 26)
			for range 2 { // the second time in a recycled buffer
				got, ok := p.decompressLZ4(frame)
				if !ok || !bytes.Equal(got, content) {
					t.Errorf("%s, %s: %v, %d bytes, want %d", name, kind, ok, len(got), len(content))
				}
				clear(got[:cap(got)])
				p.PutDecompressBytes(got)
			}
		}
	}
	if _, ok := newRecordPool(1 << 26).decompressLZ4(lz4Frames(t, make([]byte, lz4BufferMax+1))["4Mb, sums true, size 0"]); ok {
		t.Error("a batch larger than what the pool keeps was not left to the library")
	}
}

// TestDecompressLZ4Linked reads blocks that refer to earlier ones, which the library reads but
// never writes.
func TestDecompressLZ4Linked(t *testing.T) {
	frame := binary.LittleEndian.AppendUint32(nil, lz4Magic)
	frame = append(frame, lz4Version, lz4SmallestBlock<<4, 0)
	block := func(b ...byte) { frame = append(binary.LittleEndian.AppendUint32(frame, uint32(len(b))), b...) }
	block(0x40, 'k', 'a', 'f', 'k') // four literals
	// one, then four from four back: "afk" and the one
	block(0x10, 'a', 4, 0, 0x50, '1', '2', '3', '4', '5')
	// eight from 13 back, the first block's beginning
	block(0x04, 13, 0, 0x50, 'a', 'b', 'c', 'd', 'e')
	frame = append(frame, 0, 0, 0, 0)
	want := "kafk" + "aafka" + "12345" + "afkaafka" + "abcde"
	got, ok := newRecordPool(1 << 20).decompressLZ4(frame)
	if !ok || string(got) != want {
		t.Errorf("%v, %q, want %q", ok, got, want)
	}
	if err := lz4Differs(frame); err != nil {
		t.Error(err)
	}
}

// TestDecompressLZ4Damaged flips bits in frames, and truncates and extends them. The fast path must
// agree with the library or defer to it.
func TestDecompressLZ4Damaged(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	content := bytes.Repeat([]byte(`{"id":17,"url":"https://example.org"}`), 30)
	for kind, frame := range lz4Frames(t, content) {
		for i := range frame {
			if got, ok := newRecordPool(1 << 20).decompressLZ4(frame[:i]); ok {
				t.Errorf("%s: cut at %d: %d bytes", kind, i, len(got))
			}
			for bit := range 8 {
				damaged := slices.Clone(frame)
				damaged[i] ^= 1 << bit
				if err := lz4Differs(damaged); err != nil {
					t.Errorf("%s: bit %d of byte %d: %v", kind, bit, i, err)
				}
			}
		}
		if _, ok := newRecordPool(1 << 20).decompressLZ4(append(slices.Clone(frame), frame...)); ok {
			t.Errorf("%s: two frames were read as one", kind)
		}
	}
}

func FuzzInflateLZ4(f *testing.F) {
	for _, frame := range lz4Frames(f, bytes.Repeat([]byte(`{"id":17}`), 30)) {
		f.Add(frame)
	}
	f.Fuzz(func(t *testing.T, src []byte) {
		if err := lz4Differs(src); err != nil {
			t.Error(err)
		}
	})
}

func BenchmarkInflate(b *testing.B) {
	rng := rand.New(rand.NewPCG(1, 2))
	var content []byte
	for len(content) < 1<<20 { // compresses to a half, as events do
		content = fmt.Appendf(content, `{"id":%d,"session":"%016x%016x","url":"https://example.org/%x","country":"no","duration":%.3f}`,
			rng.Uint32(), rng.Uint64(), rng.Uint64(), rng.IntN(1000), rng.Float64())
	}
	c, err := kgo.DefaultCompressor(kgo.Lz4Compression())
	if err != nil {
		b.Fatal(err)
	}
	frame, _ := c.Compress(new(bytes.Buffer), content)
	inflate := NewDecompressor(1<<26, 1<<62)
	library, _ := inflate.library()
	for name, read := range map[string]func() ([]byte, error){
		"path=fast":    func() ([]byte, error) { return inflate.Decompress(frame, kgo.CodecLz4) },
		"path=library": func() ([]byte, error) { return library.Decompress(frame, kgo.CodecLz4) },
	} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(content)))
			for b.Loop() {
				out, err := read()
				if err != nil || len(out) != len(content) {
					b.Fatal(len(out), err)
				}
				inflate.pool.PutDecompressBytes(out)
			}
			b.ReportMetric(float64(len(content))/float64(len(frame)), "ratio")
		})
	}
}

// The client clears the entire buffer, so one should not be twice as large as its frames need.
func TestLZ4BufferFollowsTheLastFrame(t *testing.T) {
	content, p := make([]byte, 120_000), newRecordPool(1<<26)
	rand.NewChaCha8([32]byte{}).Read(content[:60_000])
	frame := lz4Frames(t, content)[fmt.Sprintf("%s, sums false, size 0", lz4.Block64Kb)]
	for _, want := range []int{256 << 10, 128 << 10} {
		if got, _ := p.decompressLZ4(frame); !bytes.Equal(got, content) || cap(got) != want {
			t.Errorf("got %d bytes in a buffer of %d, want %d in one of %d", len(got), cap(got), len(content), want)
		}
	}
}
