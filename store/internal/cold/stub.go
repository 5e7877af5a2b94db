package cold

// The stub, which keeps the metadata of a rowset's files on the local disk.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"

	"nyala/store/rowset"
	"nyala/store/vfs"
)

// StubSuffix ends the name of a stub.
const StubSuffix = ".cold"

const (
	stubMagic  = "NYCOLD1\n"
	stubHeader = len(stubMagic) + 4*16 + 4
)

// suffixes has those of a rowset's files, in the order of the stub.
var suffixes = [2]string{rowset.ParquetSuffix, rowset.KeysSuffix}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// extent is a part of a file that the stub has.
type extent struct {
	rowset.Extent
	at int64 // its offset in the stub
}

// EncodeStub returns the stub of the local files base.parquet and base.keys.
func EncodeStub(fsys vfs.FS, base string) ([]byte, error) {
	parquet, keys, err := rowset.Metadata(fsys, base)
	if err != nil {
		return nil, err
	}
	stub := []byte(stubMagic)
	for _, e := range append(parquet[:], keys[:]...) {
		stub = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(stub, uint64(e.Offset)), uint64(e.Size))
	}
	stub = binary.LittleEndian.AppendUint32(stub, crc32.Checksum(stub, castagnoli))
	if stub, err = appendExtents(stub, fsys, base+rowset.ParquetSuffix, parquet); err != nil {
		return nil, err
	}
	return appendExtents(stub, fsys, base+rowset.KeysSuffix, keys)
}

func appendExtents(stub []byte, fsys vfs.FS, name string, extents [2]rowset.Extent) (_ []byte, err error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	for _, e := range extents {
		stub = append(stub, make([]byte, e.Size)...)
		if err := readFull(f, stub[int64(len(stub))-e.Size:], e.Offset); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	return stub, nil
}

// readExtents returns the extents that a stub has of each file.
func readExtents(stub io.ReaderAt) (extents [2][2]extent, err error) {
	var header [stubHeader]byte
	if err := readFull(stub, header[:], 0); err != nil {
		return extents, err
	}
	got, want := crc32.Checksum(header[:stubHeader-4], castagnoli), binary.LittleEndian.Uint32(header[stubHeader-4:])
	if string(header[:len(stubMagic)]) != stubMagic || got != want {
		return extents, fmt.Errorf("header at 0: got crc %08x, want %08x and the magic %q: %w", got, want, stubMagic, rowset.ErrCorrupt)
	}
	at := int64(stubHeader)
	rest := header[len(stubMagic):]
	for i := range 4 {
		e := rowset.Extent{Offset: int64(binary.LittleEndian.Uint64(rest)), Size: int64(binary.LittleEndian.Uint64(rest[8:]))}
		if e.Offset < 0 || e.Size < 0 || e.Offset+e.Size < 0 || at+e.Size < 0 {
			return extents, fmt.Errorf("extent %d: got %d bytes at %d: %w", i, e.Size, e.Offset, rowset.ErrCorrupt)
		}
		extents[i/2][i%2] = extent{e, at}
		at += e.Size
		rest = rest[16:]
	}
	return extents, nil
}

func readFull(f io.ReaderAt, b []byte, off int64) error {
	switch n, err := f.ReadAt(b, off); {
	case n == len(b):
		return nil
	case err == nil || err == io.EOF:
		return fmt.Errorf("read at %d: got %d bytes, want %d: %w", off, n, len(b), rowset.ErrCorrupt)
	default:
		return err
	}
}
