package offsets

// Encoding and decoding of sources, ledgers and checkpoints. doc.go describes the format.

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"

	"nyala/offsets/assert"
)

// ErrMalformed is wrapped by all parse errors of this package, and by the error of Ledger.Check for
// an invalid segment.
var ErrMalformed = errors.New("malformed")

const (
	encodingVersion = 1
	kindLedger      = 'L'
	kindCheckpoints = 'C'
	kindBegun       = 'B'
	kindMarks       = 'M'

	positionsHeader = 8               // version, kind, zero, count
	sourceBytes     = 2 + 16 + 4      // excluding the connector name
	entryBytes      = sourceBytes + 8 // minimum size of a table entry
)

var le = binary.LittleEndian

// AppendTo appends the encoding of s to b.
func (s Source) AppendTo(b []byte) []byte {
	assert.That(len(s.Connector) <= MaxConnector, "offsets: connector name of %d bytes, want at most %d", len(s.Connector), MaxConnector)
	b = le.AppendUint16(b, uint16(len(s.Connector)))
	b = append(b, s.Connector...)
	b = append(b, s.Topic[:]...)
	return le.AppendUint32(b, uint32(s.Partition))
}

// ParseSource decodes a source from the front of b and returns the remaining bytes. Errors wrap
// ErrMalformed.
func ParseSource(b []byte) (s Source, rest []byte, err error) {
	if len(b) < sourceBytes {
		return s, nil, short("source", len(b), sourceBytes)
	}
	n := int(le.Uint16(b))
	if n > MaxConnector {
		return s, nil, fmt.Errorf("offsets: source: connector name of %d bytes, want at most %d: %w", n, MaxConnector, ErrMalformed)
	}
	if len(b) < sourceBytes+n {
		return s, nil, short("source", len(b), sourceBytes+n)
	}
	b = b[2:]
	s.Connector, b = string(b[:n]), b[n:]
	b = b[copy(s.Topic[:], b):]
	s.Partition = int32(le.Uint32(b))
	if s.Partition < 0 {
		return s, nil, fmt.Errorf("offsets: source %s: partition %d, want at least 0: %w", s, s.Partition, ErrMalformed)
	}
	return s, b[4:], nil
}

func appendPositions(b []byte, kind byte, p positions) []byte {
	b = append(b, encodingVersion, kind, 0, 0)
	b = le.AppendUint32(b, uint32(len(p)))
	for s, next := range p.all() {
		b = s.AppendTo(b)
		b = le.AppendUint64(b, uint64(next))
	}
	return b
}

// parsePositions decodes a table from the front of b and returns the remaining bytes.
func parsePositions(b []byte, kind byte) (p positions, rest []byte, err error) {
	if len(b) < positionsHeader {
		return nil, nil, short("table", len(b), positionsHeader)
	}
	if b[0] != encodingVersion || b[1] != kind || b[2] != 0 || b[3] != 0 {
		return nil, nil, fmt.Errorf("offsets: table: header % x, want % x: %w", b[:4], []byte{encodingVersion, kind, 0, 0}, ErrMalformed)
	}
	count := int64(le.Uint32(b[4:]))
	b = b[positionsHeader:]
	if int64(len(b)) < count*entryBytes { // a corrupt count must not cause a large allocation
		return nil, nil, fmt.Errorf("offsets: table: %d entries in %d bytes, want at least %d: %w",
			count, len(b), count*entryBytes, ErrMalformed)
	}
	p = make(positions, count)
	var last Source
	for i := range count {
		var s Source
		s, rest, err = ParseSource(b)
		if err != nil {
			return nil, nil, fmt.Errorf("offsets: table: entry %d of %d: %w", i, count, err)
		}
		if i > 0 && last.Compare(s) >= 0 {
			return nil, nil, fmt.Errorf("offsets: table: entry %d of %d: source %s after %s, want ascending: %w",
				i, count, s, last, ErrMalformed)
		}
		if len(rest) < 8 {
			return nil, nil, short("table", len(rest), 8)
		}
		next := int64(le.Uint64(rest))
		if next < 0 {
			return nil, nil, fmt.Errorf("offsets: table: source %s: next %d, want at least 0: %w", s, next, ErrMalformed)
		}
		p[s], last, b = next, s, rest[8:]
	}
	return p, b, nil
}

func appendMarks(b []byte, marks map[Source]Mark) []byte {
	b = append(b, encodingVersion, kindMarks, 0, 0)
	b = le.AppendUint32(b, uint32(len(marks)))
	for _, s := range slices.SortedFunc(maps.Keys(marks), Source.Compare) {
		b = marks[s].AppendTo(s.AppendTo(b))
	}
	return b
}

// parseMarks decodes a table of marks from the front of b and returns the remaining bytes.
func parseMarks(b []byte) (marks map[Source]Mark, rest []byte, err error) {
	if len(b) < positionsHeader {
		return nil, nil, short("marks", len(b), positionsHeader)
	}
	count := le.Uint32(b[4:])
	if b[0] != encodingVersion || b[2] != 0 || b[3] != 0 || count == 0 {
		return nil, nil, fmt.Errorf("offsets: marks: header % x, want version %d and at least one mark: %w",
			b[:positionsHeader], encodingVersion, ErrMalformed)
	}
	marks, b = map[Source]Mark{}, b[positionsHeader:]
	var last Source
	for i := range count {
		var s Source
		var m Mark
		if s, b, err = ParseSource(b); err == nil {
			m, b, err = ParseMark(b)
		}
		if err != nil {
			return nil, nil, fmt.Errorf("offsets: marks: entry %d of %d: %w", i, count, err)
		}
		if i > 0 && last.Compare(s) >= 0 || m == (Mark{}) {
			return nil, nil, fmt.Errorf("offsets: marks: entry %d of %d is empty, or source %s is not after %s: %w",
				i, count, s, last, ErrMalformed)
		}
		marks[s], last = m, s
	}
	return marks, b, nil
}

// parseAll decodes a table that must fill b.
func parseAll(b []byte, kind byte) (positions, error) {
	p, rest, err := parsePositions(b, kind)
	if err == nil && len(rest) > 0 {
		return nil, fmt.Errorf("offsets: table: %d bytes after its %d entries: %w", len(rest), len(p), ErrMalformed)
	}
	return p, err
}

func short(what string, got, want int) error {
	return fmt.Errorf("offsets: %s: %d bytes, want at least %d: %w", what, got, want, ErrMalformed)
}
