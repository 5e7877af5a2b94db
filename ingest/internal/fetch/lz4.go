package fetch

// Decompression of LZ4 frames directly into pooled memory.

import (
	"encoding/binary"

	"github.com/pierrec/lz4/v4"
)

// An LZ4 frame, as written by Kafka producers (github.com/lz4/lz4, doc/lz4_Frame_format.md),
// consists of magic, flags, block size, optional content size, header checksum, blocks, end mark
// and optional content checksum.
const (
	lz4Magic         = 0x184D2204
	lz4HeaderMin     = 7
	lz4VersionMask   = 0xC2 // the version and a reserved bit
	lz4Version       = 0x40
	lz4Independent   = 0x20 // no block refers to earlier blocks
	lz4BlockSums     = 0x10
	lz4ContentSize   = 0x08
	lz4ContentSum    = 0x04
	lz4Dictionary    = 0x01
	lz4Plain         = 1 << 31 // the block is not compressed
	lz4Window        = 64 << 10
	lz4SmallestBlock = 4 // BD: 4 is 64 KiB, and each step quadruples it
	lz4LargestBlock  = 7
	lz4BufferMax     = 1 << (poolClasses - 1)
)

// lz4Frame is a parsed frame header.
type lz4Frame struct {
	blocks    []byte
	blockMax  int
	linked    bool
	blockSum  int // checksum bytes after each block
	endSum    int // checksum bytes after the end mark
	sizeKnown int // content size; -1 if the header omits it
}

// parseLZ4 parses a frame header. It rejects features that no Kafka producer uses.
func parseLZ4(src []byte) (f lz4Frame, ok bool) {
	if len(src) < lz4HeaderMin || binary.LittleEndian.Uint32(src) != lz4Magic {
		return f, false
	}
	flags, size := src[4], src[5]>>4
	if flags&lz4VersionMask != lz4Version || flags&lz4Dictionary != 0 || size < lz4SmallestBlock || size > lz4LargestBlock {
		return f, false
	}
	f = lz4Frame{blockMax: lz4Window << (2 * (size - lz4SmallestBlock)), linked: flags&lz4Independent == 0, sizeKnown: -1}
	header := lz4HeaderMin
	if flags&lz4ContentSize != 0 {
		header += 8
		if len(src) < header {
			return f, false
		}
		n := binary.LittleEndian.Uint64(src[6:])
		if n > lz4BufferMax {
			return f, false
		}
		f.sizeKnown = int(n)
	}
	if flags&lz4BlockSums != 0 {
		f.blockSum = 4
	}
	if flags&lz4ContentSum != 0 {
		f.endSum = 4
	}
	f.blocks = src[header:]
	return f, true
}

// decompressLZ4 decodes a batch that is one complete frame directly into a pooled buffer. The
// library's reader copies every byte once more and computes the content checksum, which together
// were 6 % of the cost per event. That checksum is redundant: the client has verified the batch's
// CRC-32C, which covers the compressed bytes.
//
// It returns false for any other input, and for a frame that exceeds the pool's largest buffer. The
// library decodes those.
func (p *recordPool) decompressLZ4(src []byte) ([]byte, bool) {
	frame, ok := parseLZ4(src)
	if !ok {
		return nil, false
	}

	// The client clears a buffer's entire capacity after each use, so one that is too large costs
	// time. The last frame's ratio, plus 3 %, is the best guess of this one's.
	size := decompressBufferSize(len(src))
	if last := p.lz4Percent.Load(); last > 0 {
		size = min(size, int(int64(len(src))*(last+last/32)/100))
	}
	dst := p.buffer(max(size, frame.sizeKnown))

	written := 0
	for rest := frame.blocks; ; {
		block, plain, next, ok := frame.next(rest)
		switch {
		case !ok || (block == nil && frame.sizeKnown >= 0 && written != frame.sizeKnown):
			p.PutDecompressBytes(dst)
			return nil, false
		case block == nil:
			p.lz4Percent.Store(100 * int64(written) / int64(len(src)))
			return dst[:written], true
		}

		// A block does not state its decoded size, so the buffer doubles until the block fits.
		for {
			wrote, fits := frame.decode(dst, written, block, plain)
			if fits {
				written += wrote
				break
			}
			// The block is corrupt if any valid one would have fit.
			if cap(dst)-written >= frame.blockMax || cap(dst) >= lz4BufferMax {
				p.PutDecompressBytes(dst)
				return nil, false
			}
			larger := p.buffer(min(2*cap(dst), lz4BufferMax))
			copy(larger[:written], dst[:written])
			p.PutDecompressBytes(dst)
			dst = larger
		}
		rest = next
	}
}

// next splits the next block off the frame. The block is nil at the end of the frame. ok is false
// if the frame is truncated or has trailing bytes.
func (f *lz4Frame) next(src []byte) (block []byte, plain bool, rest []byte, ok bool) {
	if len(src) < 4 {
		return nil, false, nil, false
	}
	size := binary.LittleEndian.Uint32(src)
	src = src[4:]
	if size == 0 {
		return nil, false, nil, len(src) == f.endSum
	}
	n := int(size &^ lz4Plain)
	if n == 0 || n > f.blockMax || n+f.blockSum > len(src) {
		return nil, false, nil, false
	}
	return src[:n], size&lz4Plain != 0, src[n+f.blockSum:], true
}

// decode writes a block's content to dst[n:cap(dst)]. fits is false if the buffer is too small or
// the block is corrupt, which cannot be distinguished.
func (f *lz4Frame) decode(dst []byte, n int, block []byte, plain bool) (wrote int, fits bool) {
	buf := dst[n:min(cap(dst), n+f.blockMax)]
	switch {
	case plain:
		return copy(buf, block), len(buf) >= len(block)
	case f.linked:
		wrote, err := lz4.UncompressBlockWithDict(block, buf, dst[max(0, n-lz4Window):n])
		return wrote, err == nil
	default:
		wrote, err := lz4.UncompressBlock(block, buf)
		return wrote, err == nil
	}
}
