package offsets

// Marks, which identify the log that a checkpoint belongs to.

import (
	"fmt"
	"math/bits"
)

// Mark describes the records that were stored from a source. An offset alone does not identify a
// position: a broker that loses the end of a log assigns the same offsets to other records, and a
// mirror has the same records at other offsets. The zero value means that nothing is known.
type Mark struct {
	Tail  Tail  `json:"tail,omitzero"`
	Epoch Epoch `json:"epoch,omitzero"`
}

// Epoch is the newest leader epoch of which a record may have been stored. An owner records it before
// it sends such a record, so all stored records from First on have this epoch.
type Epoch struct {
	Known  bool  `json:"known"`
	Number int32 `json:"number"`
	First  int64 `json:"first"` // the first offset at which an owner met it
}

// After reports whether e is known, and newer than other.
func (e Epoch) After(other Epoch) bool { return e.Known && (!other.Known || e.Number > other.Number) }

// Before returns the leader epoch of the record that precedes the mark's checkpoint, or -1 if it is
// unknown. An empty tail may follow a gap, in which the leader may have changed.
func (m Mark) Before(checkpoint int64) int32 {
	if !m.Epoch.Known || checkpoint <= m.Epoch.First || m.Tail.Empty() {
		return -1
	}
	return m.Epoch.Number
}

// Tail is a fingerprint of the last data records below a checkpoint. It covers their timestamps, keys
// and values, which a mirror preserves.
//
// A fixed number of records would not do, because events that are counted often repeat within one
// millisecond. So a tail has all records of the last two timestamps. That sequence includes a change
// of the timestamp, which makes it unique even if all values are equal.
type Tail struct {
	Older Stretch `json:"older"`
	Newer Stretch `json:"newer"`
	// Recent are the hashes of the last records, newest first; 0 means none. They still identify the
	// position in a copy that starts in the middle of the stretches.
	Recent  [TailRecent]uint64 `json:"recent"`
	Last    int64              `json:"last"`    // the offset of the last record
	Latest  int64              `json:"latest"`  // the highest timestamp of any record seen, in milliseconds
	Windows [2]Window          `json:"windows"` // the longer one first
	// Unique means that Newer starts with the first record of its timestamp, which is higher than all
	// before. That stretch then identifies the position even if other records precede it in a copy.
	Unique bool `json:"unique,omitempty"`
}

// TailRecent is the number of records whose own hashes a Tail keeps.
const TailRecent = 4

// stretchMax bounds a stretch of a tail, for topics whose records all have the same timestamp.
const stretchMax = 1 << 16

// Stretch is a fingerprint of consecutive data records.
type Stretch struct {
	Records int64  `json:"records"`
	Time    int64  `json:"time"`  // the timestamp of the first record, in milliseconds
	First   uint64 `json:"first"` // the hash of the first record
	Hash    uint64 `json:"hash"`  // a polynomial of the records' hashes, so that a search can roll it
}

// Record is what a fingerprint covers of a data record.
type Record struct {
	Offset int64
	Time   int64  // milliseconds since 1970
	Hash   uint64 // of its timestamp, key and value; never 0
}

// stretchBase is the base of the polynomial, which is computed modulo stretchPrime. Both are part of
// the data format.
const (
	stretchBase  = 0x1f3d5b79a6c4e281
	stretchPrime = 1<<61 - 1
)

func multiply(a, b uint64) uint64 {
	high, low := bits.Mul64(a, b)
	return bits.Rem64(high, low, stretchPrime)
}

// shift returns the factor by which a hash grows when n records are added.
func shift(n int64) uint64 {
	factor := uint64(1)
	for square := uint64(stretchBase); n > 0; n, square = n/2, multiply(square, square) {
		if n%2 == 1 {
			factor = multiply(factor, square)
		}
	}
	return factor
}

// Add appends a record.
func (s *Stretch) Add(r Record) {
	if s.Records == 0 {
		s.Time, s.First = r.Time, r.Hash
	}
	s.Records++
	s.Hash = (multiply(s.Hash, stretchBase) + r.Hash%stretchPrime) % stretchPrime
}

// Empty reports whether the tail has no record.
func (t Tail) Empty() bool { return t.Newer.Records == 0 }

// Add appends the next data record of the log.
func (t *Tail) Add(r Record) {
	if !t.Empty() && (r.Time != t.Newer.Time || t.Newer.Records >= stretchMax) {
		t.Older, t.Newer, t.Unique = t.Newer, Stretch{}, r.Time > t.Latest
	}
	t.Newer.Add(r)
	copy(t.Recent[1:], t.Recent[:])
	t.Recent[0], t.Last = r.Hash, r.Offset
	t.Pass(r.Offset, r.Time)
}

// Both returns the fingerprint of both stretches together.
func (t Tail) Both() Stretch {
	if t.Older.Records == 0 {
		return t.Newer
	}
	hash := (multiply(t.Older.Hash, shift(t.Newer.Records)) + t.Newer.Hash) % stretchPrime
	return Stretch{Records: t.Older.Records + t.Newer.Records, Time: t.Older.Time, First: t.Older.First, Hash: hash}
}

// MarkBytes is the size of an encoded Mark.
const MarkBytes = 2*32 + 8*TailRecent + 16 + 2*16 + 1 + 12

// AppendTo appends the encoding of m to b.
func (m Mark) AppendTo(b []byte) []byte {
	for _, s := range []Stretch{m.Tail.Older, m.Tail.Newer} {
		b = le.AppendUint64(b, uint64(s.Records))
		b = le.AppendUint64(b, uint64(s.Time))
		b = le.AppendUint64(b, s.First)
		b = le.AppendUint64(b, s.Hash)
	}
	for _, hash := range m.Tail.Recent {
		b = le.AppendUint64(b, hash)
	}
	b = le.AppendUint64(b, uint64(m.Tail.Last))
	b = le.AppendUint64(b, uint64(m.Tail.Latest))
	for _, w := range m.Tail.Windows {
		b = le.AppendUint64(b, uint64(w.From))
		b = le.AppendUint64(b, uint64(w.Records))
	}
	b = append(b, 0)
	if m.Tail.Unique {
		b[len(b)-1] = 1
	}
	epoch := Epoch{Number: -1}
	if m.Epoch.Known {
		epoch = m.Epoch
	}
	b = le.AppendUint32(b, uint32(epoch.Number))
	return le.AppendUint64(b, uint64(epoch.First))
}

// ParseMark decodes a mark from the front of b, and returns the remaining bytes. Errors wrap
// ErrMalformed.
func ParseMark(b []byte) (m Mark, rest []byte, err error) {
	if len(b) < MarkBytes {
		return m, nil, short("mark", len(b), MarkBytes)
	}
	next := func() uint64 {
		v := le.Uint64(b)
		b = b[8:]
		return v
	}
	for _, s := range []*Stretch{&m.Tail.Older, &m.Tail.Newer} {
		*s = Stretch{Records: int64(next()), Time: int64(next()), First: next(), Hash: next()}
	}
	for i := range m.Tail.Recent {
		m.Tail.Recent[i] = next()
	}
	m.Tail.Last, m.Tail.Latest = int64(next()), int64(next())
	for i := range m.Tail.Windows {
		m.Tail.Windows[i] = Window{From: int64(next()), Records: int64(next())}
	}
	unique, number, first := b[0], int32(le.Uint32(b[1:])), int64(le.Uint64(b[5:]))
	m.Tail.Unique = unique == 1
	if number != -1 || first != 0 {
		m.Epoch = Epoch{Known: true, Number: number, First: first}
	}
	if !m.Valid() || unique > 1 {
		return Mark{}, nil, fmt.Errorf("offsets: mark: a count, an offset or an epoch is out of bounds: %w", ErrMalformed)
	}
	return m, b[13:], nil
}

// Valid reports whether m can be encoded and parsed.
func (m Mark) Valid() bool {
	fits := func(s Stretch) bool { return s.Records >= 0 && s.Records <= stretchMax && s.Hash < stretchPrime }
	return fits(m.Tail.Older) && fits(m.Tail.Newer) && min(m.Tail.Last, m.Epoch.First, int64(m.Epoch.Number)) >= 0
}
