package manifest

// The fields that manifests and log commands share, and their decoder.

import (
	"encoding/binary"
	"fmt"

	"nyala/store/batch"
	"nyala/store/rowset"
)

// Decoder consumes fields from the front of a byte slice. After the first error, which Err and End
// return, all reads return zero.
type Decoder struct {
	b   []byte
	err error
}

// NewDecoder returns a Decoder of b, which its results may alias.
func NewDecoder(b []byte) *Decoder { return &Decoder{b: b} }

// Rest returns the bytes that have not been read, and does not consume them.
func (r *Decoder) Rest() []byte { return r.b }

// Err returns the first error.
func (r *Decoder) Err() error { return r.err }

// Fail rejects the input, unless there is an earlier error.
func (r *Decoder) Fail(format string, args ...any) {
	if r.err == nil {
		r.err = fmt.Errorf(format, args...)
	}
}

// Flag consumes the last byte, and reports true, if only one byte with this value is left.
func (r *Decoder) Flag(value byte) bool {
	if len(r.b) != 1 || r.b[0] != value {
		return false
	}
	r.b = nil
	return true
}

// Uint32 reads a little-endian integer.
func (r *Decoder) Uint32() uint32 { return binary.LittleEndian.Uint32(r.take(4)) }

// Uint64 reads a little-endian integer.
func (r *Decoder) Uint64() uint64 { return binary.LittleEndian.Uint64(r.take(8)) }

// Count reads the number of items that follow, each of at least size bytes. A count that exceeds
// the remaining input is an error, so corrupt input cannot cause a large allocation.
func (r *Decoder) Count(size int) int {
	n := int64(r.Uint32())
	if r.err == nil && n*int64(size) > int64(len(r.b)) {
		r.err = fmt.Errorf("%d items of %d bytes in %d bytes", n, size, len(r.b))
	}
	if r.err != nil {
		return 0
	}
	return int(n)
}

// Bytes reads a length of 4 bytes, and as many bytes.
func (r *Decoder) Bytes() []byte { return r.take(int(r.Uint32())) }

// Uvarint reads the output of binary.AppendUvarint.
func (r *Decoder) Uvarint() uint64 {
	v, n := binary.Uvarint(r.b)
	if n <= 0 {
		r.Fail("bad varint")
		return 0
	}
	r.take(n)
	return v
}

// File reads the output of AppendFile.
func (r *Decoder) File() (f File) {
	f.Size = int64(r.Uint64())
	copy(f.Hash[:], r.take(len(f.Hash)))
	if r.err == nil && f.Size < 0 {
		r.err = fmt.Errorf("a file of %d bytes", f.Size)
	}
	return f
}

// Added reads the output of AppendAdded.
func (r *Decoder) Added() (a Added) {
	a.ID, a.Rows = r.Uint64(), r.Uint64()
	a.Parquet, a.Keys = r.File(), r.File()
	if r.err == nil && (a.Rows == 0 || a.Rows > RowsMax) {
		r.err = fmt.Errorf("rowset %d: %d rows, files of %d and %d bytes", a.ID, a.Rows, a.Parquet.Size, a.Keys.Size)
	}
	return a
}

// Replaced decodes the output of AppendReplaced.
func (r *Decoder) Replaced() (gone []uint64, fresh []Added) {
	removed := int64(r.Uint32())
	n := r.Count(AddedBytes)
	if r.err == nil && removed*8 > int64(len(r.b)) {
		r.err = fmt.Errorf("%d removed rowsets in %d bytes", removed, len(r.b))
	}
	for i := int64(0); i < removed && r.err == nil; i++ {
		gone = append(gone, r.Uint64())
	}
	for i := 0; i < n && r.err == nil; i++ {
		fresh = append(fresh, r.Added())
	}
	return gone, fresh
}

// Fingerprints reads the output of AppendFingerprints.
func (r *Decoder) Fingerprints() (list []uint64) {
	for range r.Count(8) {
		list = append(list, r.Uint64())
	}
	return list
}

// End returns the first error, or one if bytes are left. what names the input in it.
func (r *Decoder) End(what string) error {
	if r.err == nil && len(r.b) > 0 {
		r.err = fmt.Errorf("%d trailing bytes", len(r.b))
	}
	if r.err != nil {
		return fmt.Errorf("store: %s: %w: %w", what, r.err, batch.ErrCorrupt)
	}
	return nil
}

func (r *Decoder) take(n int) []byte {
	if n < 0 || n > len(r.b) || r.err != nil {
		r.Fail("want %d more bytes, got %d", n, len(r.b))
		return make([]byte, max(0, min(n, 64)))
	}
	out := r.b[:n:n]
	r.b = r.b[n:]
	return out
}

// The sizes of the encodings.
const (
	EncodedFileBytes = 8 + len(rowset.Hash{})
	AddedBytes       = 16 + 2*EncodedFileBytes
)

// AppendReplaced encodes the removed and added rowsets.
func AppendReplaced(b []byte, removed []uint64, fresh []Added) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(removed)))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(fresh)))
	for _, id := range removed {
		b = binary.LittleEndian.AppendUint64(b, id)
	}
	for _, a := range fresh {
		b = AppendAdded(b, a)
	}
	return b
}

// AppendAdded encodes a rowset in AddedBytes.
func AppendAdded(b []byte, a Added) []byte {
	b = binary.LittleEndian.AppendUint64(b, a.ID)
	b = binary.LittleEndian.AppendUint64(b, a.Rows)
	for _, f := range a.Files() {
		b = AppendFile(b, f)
	}
	return b
}

// AppendText encodes a length of 4 bytes, and the text.
func AppendText(b []byte, text string) []byte {
	return append(binary.LittleEndian.AppendUint32(b, uint32(len(text))), text...)
}

// AppendFile encodes a file in EncodedFileBytes.
func AppendFile(b []byte, f File) []byte {
	return append(binary.LittleEndian.AppendUint64(b, uint64(f.Size)), f.Hash[:]...)
}

// AppendFingerprints encodes a list of rowsets (Added.Fingerprint).
func AppendFingerprints(b []byte, list []uint64) []byte {
	b = binary.LittleEndian.AppendUint32(b, uint32(len(list)))
	for _, n := range list {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}
