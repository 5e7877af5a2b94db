package rowset

// Reads the footer of N.keys, and complete sections.

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"unsafe"

	"github.com/parquet-go/parquet-go/bloom"

	"nyala/store/internal/cache"
	"nyala/store/vfs"
)

// keysFile is a key file, with the slots for its cached parts. The errors of its methods lack the
// file's name.
type keysFile struct {
	*sharedFile
	parquet  *sharedFile // for the references in key blocks
	cache    *Cache      // may be nil
	rows     int
	checksum uint32

	footer cache.Slot[keyFooter]
	index  cache.Slot[keyIndex]
	filter cache.Slot[keyFilter]
	times  cache.Slot[insertTimes]
	probes probeRate
}

// drop removes all entries of the file from the cache.
func (k *keysFile) drop() {
	k.footer.Drop()
	k.index.Drop()
	k.filter.Drop()
	k.times.Drop()
}

// keyFooter is the decoded footer of a key file.
type keyFooter struct {
	checksum                uint32
	format                  Format
	rows                    int
	firstInsert, lastInsert int64
	parquet                 int64 // size of the Parquet file
	lo, hi                  []byte
	sections                [sectionCount]section
}

func (f *keyFooter) bytes() int64 { return int64(unsafe.Sizeof(*f)) + int64(cap(f.lo)+cap(f.hi)) }

func (k *keysFile) loadFooter(a access) (*keyFooter, error) {
	f := k.footer.Get()
	if f != nil {
		return f, nil
	}
	if a == cachedOnly {
		return nil, ErrNotCached
	}
	err := k.fromAnyCopy(func(read readFunc) (err error) {
		if f, err = readKeyFooter(read, k.size); err == nil && (f.checksum != k.checksum || f.rows != k.rows) {
			return corrupt("footer that ends at %d: got crc %08x and %d rows, want %08x and %d according to the manifest",
				k.size, f.checksum, f.rows, k.checksum, k.rows)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return keep(k.cache, k.sharedFile, &k.footer, f, f.bytes()), nil
}

// footerGuess is the size of the first read of a footer. Only long keys need a second.
const footerGuess = 512

func errNotKeys(size int64) error {
	return corrupt("at 0: got %d bytes, want a keys file, which begins and ends with %q", size, keysMagic)
}

// readKeyFooter reads and verifies the footer of a file of this size.
func readKeyFooter(read readFunc, size int64) (*keyFooter, error) {
	lengthMax := size - keysEnd - int64(len(keysMagic))
	if lengthMax < keysFooter {
		return nil, errNotKeys(size)
	}

	// The footer's length is at the end of the file. One read usually gets both.
	tail := make([]byte, min(size, footerGuess))
	if err := read(tail, size-int64(len(tail))); err != nil {
		return nil, err
	}
	end := tail[len(tail)-keysEnd:]
	if string(end[8:]) != keysMagic {
		return nil, errNotKeys(size)
	}
	length := int64(binary.LittleEndian.Uint32(end))
	if length < keysFooter || length > lengthMax {
		return nil, corrupt("length of the footer at %d: got %d, want %d to %d", size-keysEnd, length, keysFooter, lengthMax)
	}

	start := size - keysEnd - length
	if size-start > int64(len(tail)) {
		// A damaged length must not allocate as much as the file's size. So a large one is first
		// compared with the lengths of the two keys, which are in the footer's head.
		if err := read(tail[:footerHead], start); err != nil {
			return nil, err
		}
		want := keysFooter + int64(binary.LittleEndian.Uint32(tail[32:])) + int64(binary.LittleEndian.Uint32(tail[36:]))
		if length > streamBytes && length != want {
			return nil, corrupt("length of the footer at %d: got %d, want %d", size-keysEnd, length, want)
		}

		tail = make([]byte, size-start)
		if err := read(tail, start); err != nil {
			return nil, err
		}
	}

	// The checksum also covers the length, which follows the footer.
	tail = tail[int64(len(tail))-keysEnd-length:]
	footer := &keyFooter{checksum: binary.LittleEndian.Uint32(end[4:])}
	if got := crc32.Checksum(tail[:length+4], castagnoli); got != footer.checksum {
		return nil, corrupt("footer at %d: got crc %08x, want %08x", start, got, footer.checksum)
	}
	return footer, footer.parse(tail[:length], start)
}

// parse decodes a footer that is at offset start.
func (f *keyFooter) parse(d []byte, start int64) error {
	// The version comes first, because a newer file may have another layout, and must not be
	// reported as corrupt.
	f.format = Format(d[44])
	if v := binary.LittleEndian.Uint32(d); v < 1 || v > keysVersion || !f.format.Valid() {
		return fmt.Errorf("footer at %d: got version %d (%s), want 1 to %d: %w", start, v, f.format, keysVersion, vfs.ErrNewerFormat)
	}

	f.rows = int(binary.LittleEndian.Uint32(d[4:]))
	f.firstInsert, f.lastInsert = int64(binary.LittleEndian.Uint64(d[8:])), int64(binary.LittleEndian.Uint64(d[16:]))
	f.parquet = int64(binary.LittleEndian.Uint64(d[24:]))
	loBytes, hiBytes := int(binary.LittleEndian.Uint32(d[32:])), int(binary.LittleEndian.Uint32(d[36:]))
	if sections := binary.LittleEndian.Uint32(d[40:]); loBytes+hiBytes != len(d)-keysFooter || sections != sectionCount || f.rows < 1 {
		return corrupt("footer at %d: got %d rows, %d sections and bounds of %d bytes, want at least 1, %d and %d",
			start, f.rows, sections, loBytes+hiBytes, sectionCount, len(d)-keysFooter)
	}

	// The keys are copied, so that a cached footer does not retain the buffer of the read.
	f.lo = slices.Clip(bytes.Clone(d[keysFooter : keysFooter+loBytes]))
	f.hi = slices.Clip(bytes.Clone(d[keysFooter+loBytes:]))

	// The padded sections must fill the file from the magic to the footer, so that a checksum
	// covers every byte. A size is compared before it is padded too, because padding could
	// overflow.
	at := int64(len(keysMagic))
	for i := range f.sections {
		entry := d[footerHead+i*sectionEntry:]
		off, size := binary.LittleEndian.Uint64(entry), binary.LittleEndian.Uint64(entry[8:])
		if off != uint64(at) || size > uint64(start-at) || size+-size&7 > uint64(start-at) {
			return corrupt("section %d: got %d bytes at %d, want at most %d at %d", i, size, off, start-at, at)
		}
		f.sections[i] = section{off: at, size: int64(size), crc: binary.LittleEndian.Uint32(entry[16:])}
		at += f.sections[i].padded()
	}
	if at != start {
		return corrupt("footer at %d: got %d bytes between the sections and it, want none", start, start-at)
	}

	// The readers of these two sections rely on their sizes.
	if s := f.sections[sectionBloom]; s.size == 0 || s.size%bloom.BlockSize != 0 {
		return corrupt("Bloom filter at %d: got %d bytes, want one or more blocks of %d", s.off, s.size, bloom.BlockSize)
	}
	if s := f.sections[sectionPages]; s.size < 8+4 || s.size%4 != 0 {
		return corrupt("checksums of pages at %d: got %d bytes, want 8 and 4 for each page", s.off, s.size)
	}
	return nil
}

// readSection reads a complete section.
func (k *keysFile) readSection(f *keyFooter, i int) ([]byte, error) {
	s := f.sections[i]
	b := make([]byte, s.padded())
	if err := k.readChecked(b, s.off, s.check); err != nil {
		return nil, fmt.Errorf("section %d: %w", i, err)
	}
	return b[:s.size], nil
}

// readPageSums returns what parquetFile.load needs.
func (k *keysFile) readPageSums(f *keyFooter) (tail int64, sums []uint32, err error) {
	b, err := k.readSection(f, sectionPages)
	if err != nil {
		return 0, nil, err
	}
	sums = make([]uint32, (len(b)-8)/4)
	for i := range sums {
		sums[i] = binary.LittleEndian.Uint32(b[8+4*i:])
	}
	return int64(binary.LittleEndian.Uint64(b)), sums, nil
}
