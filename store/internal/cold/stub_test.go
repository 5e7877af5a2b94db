package cold

import (
	"bytes"
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"nyala/store/rowset"
)

func sealed(extents []byte) []byte {
	header := append([]byte(stubMagic), extents...)
	return binary.LittleEndian.AppendUint32(header, crc32.Checksum(header, castagnoli))
}

// Whatever a header says, a read is either not served from the stub, or from behind its header.
func FuzzStubHeader(f *testing.F) {
	f.Add(make([]byte, 64), int64(0), uint16(1))
	f.Add(bytes.Repeat([]byte{9, 0, 0, 0, 0, 0, 0, 0}, 8), int64(10), uint16(3))
	f.Add(bytes.Repeat([]byte{0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x3f}, 8), int64(1<<62), uint16(3))
	f.Fuzz(func(t *testing.T, header []byte, off int64, n uint16) {
		extents, err := readExtents(bytes.NewReader(sealed(header)))
		if err != nil && !errors.Is(err, rowset.ErrCorrupt) {
			t.Fatal(err)
		}
		for _, ofFile := range extents {
			if at, ok := find(ofFile, off, int(n)); err == nil && ok && at < int64(stubHeader) {
				t.Fatalf("%d bytes at %d are read from %d", n, off, at)
			}
		}
	})
}

func TestEachFlippedBitOfAStubHeaderIsDetected(t *testing.T) {
	intact := sealed(bytes.Repeat([]byte{9, 0, 0, 0, 0, 0, 0, 0}, 8))
	if _, err := readExtents(bytes.NewReader(intact)); err != nil {
		t.Fatal(err)
	}
	for bit := range 8 * len(intact) {
		header := bytes.Clone(intact)
		header[bit/8] ^= 1 << (bit % 8)
		if _, err := readExtents(bytes.NewReader(header)); !errors.Is(err, rowset.ErrCorrupt) {
			t.Fatalf("bit %d: got %v", bit, err)
		}
	}
}
