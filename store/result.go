package store

// The result of applying an entry, and its encoding.

import (
	"encoding/binary"
	"errors"
	"fmt"

	"nyala/store/internal/manifest"
)

// Outcome is the result code of an entry. Its values are part of the protocol between nodes.
type Outcome uint8

// The outcomes. Only Applied is an acknowledgement.
const (
	Applied    Outcome = 1 // the entry was applied
	Hole       Outcome = 2 // rejected: a segment would leave a gap
	Malformed  Outcome = 3 // rejected: the entry is invalid or does not match the table
	Stale      Outcome = 4 // rejected: the entry was decided under an old settings version
	Superseded Outcome = 5 // a Freeze or Commit arrived too late, and has no effect
	Failed     Outcome = 6 // this replica has stopped applying entries; the others have not
	Closed     Outcome = 7 // rejected: the tablet accepts no rows until it is woken
)

// Errors that Result.Err wraps.
var (
	ErrHole      = errors.New("a segment would leave a hole")
	ErrMalformed = errors.New("malformed entry")
	ErrStale     = errors.New("stale settings version")
	ErrFailed    = errors.New("tablet has failed")
	ErrClosed    = errors.New("tablet accepts no rows until it is woken")
)

// Result is what Apply returns for an entry.
type Result struct {
	Outcome   Outcome
	Index     uint64    // log index of the entry
	Timestamp Timestamp // effective timestamp of the entry's inserts and deletes
	Rows      uint32    // rows that took effect
	Dropped   uint32    // rows discarded as duplicates
	Segment   uint32    // for Hole and Stale: index of the rejected segment
	// For Hole: the source's ledger position. For Closed: the number of the last Open. For applied
	// merges: the memory of their completed rows, in bytes.
	Next     int64
	Outdated uint32 // rows ignored because their keys have higher versions
	// Restarted counts those of them whose key has no row, and whose version is an integer's first one. It needs
	// batch.FourthSemantics.
	Restarted uint32
	// Ignored has a bit for each offset of an entry of puts, set if its row changed nothing. It is
	// empty if none is set.
	Ignored string
	Report  string // an encoded batch.Report
}

const resultBytes = 41

// The flags in the byte of the outcome.
const (
	hasReport    = 0x80
	hasRestarted = 0x40
	resultFlags  = hasReport | hasRestarted
)

// Append appends r's encoding: 1 outcome, 8 index, 8 timestamp, 4 rows, 4 dropped, 4 segment, 8
// next, 4 outdated, with hasRestarted 4 restarted, with hasReport 4 length and Report, and Ignored.
func (r Result) Append(b []byte) []byte {
	first := len(b)
	b = append(b, byte(r.Outcome))
	b = binary.LittleEndian.AppendUint64(b, r.Index)
	b = binary.LittleEndian.AppendUint64(b, uint64(r.Timestamp))
	b = binary.LittleEndian.AppendUint32(b, r.Rows)
	b = binary.LittleEndian.AppendUint32(b, r.Dropped)
	b = binary.LittleEndian.AppendUint32(b, r.Segment)
	b = binary.LittleEndian.AppendUint64(b, uint64(r.Next))
	b = binary.LittleEndian.AppendUint32(b, r.Outdated)
	if r.Restarted > 0 {
		b[first] |= hasRestarted
		b = binary.LittleEndian.AppendUint32(b, r.Restarted)
	}
	if r.Report != "" {
		b[first] |= hasReport
		b = append(binary.LittleEndian.AppendUint32(b, uint32(len(r.Report))), r.Report...)
	}
	return append(b, r.Ignored...)
}

// ParseResult decodes the output of Append.
func ParseResult(b []byte) (Result, error) {
	if len(b) < resultBytes || b[0]&^resultFlags < byte(Applied) || b[0]&^resultFlags > byte(Closed) {
		return Result{}, fmt.Errorf("store: result of %d bytes, want at least %d", len(b), resultBytes)
	}
	r := manifest.NewDecoder(b[1:])
	out := Result{Outcome: Outcome(b[0] &^ resultFlags), Index: r.Uint64(), Timestamp: int64(r.Uint64())}
	out.Rows = r.Uint32()
	out.Dropped = r.Uint32()
	out.Segment = r.Uint32()
	out.Next = int64(r.Uint64())
	out.Outdated = r.Uint32()
	if b[0]&hasRestarted != 0 {
		out.Restarted = r.Uint32()
		if r.Err() != nil || out.Restarted == 0 {
			return Result{}, fmt.Errorf("store: result of %d bytes lacks its count of restarted versions", len(b))
		}
	}
	if b[0]&hasReport != 0 {
		out.Report = string(r.Bytes())
		if r.Err() != nil || out.Report == "" {
			return Result{}, fmt.Errorf("store: result of %d bytes lacks its report", len(b))
		}
	}
	out.Ignored = string(r.Rest())
	return out, nil
}

// Err returns nil if the entry was applied or superseded, and otherwise the error for its sender.
func (r Result) Err() error {
	switch r.Outcome {
	case Applied, Superseded:
		return nil
	case Hole:
		return fmt.Errorf("store: entry %d: segment %d begins above %d, the next offset of its source: %w",
			r.Index, r.Segment, r.Next, ErrHole)
	case Malformed:
		return fmt.Errorf("store: entry %d: %w", r.Index, ErrMalformed)
	case Stale:
		return fmt.Errorf("store: entry %d: segment %d: %w", r.Index, r.Segment, ErrStale)
	case Closed:
		return fmt.Errorf("store: entry %d: %w", r.Index, ErrClosed)
	}
	return fmt.Errorf("store: entry %d: %w", r.Index, ErrFailed)
}

func (o Outcome) String() string {
	names := [...]string{Applied: "applied", Hole: "hole", Malformed: "malformed", Stale: "stale", Superseded: "superseded",
		Failed: "failed", Closed: "closed"}
	if int(o) < len(names) && o > 0 {
		return names[o]
	}
	return fmt.Sprintf("outcome(%d)", uint8(o))
}
