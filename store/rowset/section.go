package rowset

// Reads verified pieces of a section that has only one checksum.

import (
	"fmt"
	"hash/crc32"
	"sync"
)

// section locates a part of a file.
type section struct {
	off, size int64
	crc       uint32 // CRC32C of the section and its padding
}

func (s section) padded() int64 { return s.size + -s.size&7 }

// check verifies the checksum of a section and its padding.
func (s section) check(padded []byte) error { return s.checkSum(crc32.Checksum(padded, castagnoli)) }

func (s section) checkSum(got uint32) error {
	if got != s.crc {
		return corrupt("%d bytes at %d: got crc %08x, want %08x", s.size, s.off, got, s.crc)
	}
	return nil
}

// streamBytes is the size of a sequential read of a key file.
const streamBytes = 64 << 10

var streamBuffers = sync.Pool{New: func() any { return new([streamBytes]byte) }}

// pieces is a padded section with a checksum for each piece of it.
type pieces struct {
	file  *sharedFile
	off   int64
	size  int
	piece int // divides streamBytes
	sums  []uint32
}

// sumPieces streams section i, verifies it, and computes the checksums of its pieces.
func (k *keysFile) sumPieces(f *keyFooter, i, piece int) (pieces, error) {
	s := f.sections[i]
	p := pieces{file: k.sharedFile, off: s.off, size: int(s.padded()), piece: piece}
	p.sums = make([]uint32, (p.size+piece-1)/piece)
	buf := streamBuffers.Get().(*[streamBytes]byte)
	defer streamBuffers.Put(buf)
	err := k.fromAnyCopy(func(read readFunc) error {
		sum := uint32(0)
		for at := 0; at < p.size; at += streamBytes {
			b := buf[:min(streamBytes, p.size-at)]
			if err := read(b, s.off+int64(at)); err != nil {
				return err
			}
			sum = crc32.Update(sum, castagnoli, b)
			for from := 0; from < len(b); from += piece {
				p.sums[(at+from)/piece] = crc32.Checksum(b[from:min(from+piece, len(b))], castagnoli)
			}
		}
		return s.checkSum(sum)
	})
	if err != nil {
		return pieces{}, fmt.Errorf("section %d: %w", i, err)
	}
	return p, nil
}

// read fills b with complete pieces, from offset at of the section.
func (p *pieces) read(b []byte, at int) error { return p.readUnless(false, b, at) }

// readUnless is read, with the noWait of sharedFile.readUnless.
func (p *pieces) readUnless(noWait bool, b []byte, at int) error {
	return p.file.readUnless(noWait, b, p.off+int64(at), func(b []byte) error {
		for from := 0; from < len(b); from += p.piece {
			n := min(p.piece, len(b)-from)
			s := section{p.off + int64(at+from), int64(n), p.sums[(at+from)/p.piece]}
			if err := s.check(b[from : from+n]); err != nil {
				return err
			}
		}
		return nil
	})
}
