package batch

// Clauses, which make the rows of a Write conditional or return them, and the Report on them.

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"nyala/offsets"
)

// Clause qualifies one row of a Write. It needs an entry with one segment.
type Clause struct {
	Row       uint32 // its position in the entry
	Returning bool   // the Report has the row that results
	// If is a condition of package where on the stored row, in the entry's schema version, or empty. No
	// earlier row of the entry may have the same key.
	If    string
	Table string // the name by which If may refer to the table
}

// hasClauses is the flag of an entry with clauses.
const hasClauses = 1

// clauseBytes is a clause without its texts.
const clauseBytes = 16

func clausesBytes(clauses []Clause) int {
	if len(clauses) == 0 {
		return 0
	}
	n := 8
	for _, c := range clauses {
		n += clauseBytes + (len(c.If)+len(c.Table)+7)&^7
	}
	return n
}

func appendClauses(dst []byte, clauses []Clause) []byte {
	le := binary.LittleEndian
	dst = le.AppendUint64(dst, uint64(len(clauses)))
	for _, c := range clauses {
		var returning uint32
		if c.Returning {
			returning = 1
		}
		for _, n := range [...]uint32{c.Row, returning, uint32(len(c.If)), uint32(len(c.Table))} {
			dst = le.AppendUint32(dst, n)
		}
		dst = pad(append(append(dst, c.If...), c.Table...))
	}
	return dst
}

// clauses parses the clauses of an entry, whose rows must ascend.
func (c *cursor) clauses(p *Parsed, rows int) error {
	le := binary.LittleEndian
	if p.Segment == nil || len(p.Segments) != 1 || p.Truncates() {
		return errors.New("clauses need rows with origins in one segment")
	}
	count, err := c.take(8)
	if err != nil {
		return err
	}
	least := 0
	for range le.Uint64(count) {
		b, err := c.take(clauseBytes)
		if err != nil {
			return err
		}
		row := int(le.Uint32(b))
		length := int(le.Uint32(b[8:]))
		if row < least || row >= rows {
			return fmt.Errorf("a clause for row %d, want one in [%d,%d)", row, least, rows)
		}
		texts, err := c.take(length + int(le.Uint32(b[12:])))
		if err != nil {
			return err
		}
		p.Clauses = append(p.Clauses, Clause{
			Row:       uint32(row),
			Returning: le.Uint32(b[4:]) != 0,
			If:        string(texts[:length]),
			Table:     string(texts[length:]),
		})
		least = row + 1
	}
	return nil
}

// Report is what a tablet says about single rows of an applied Write, also if they were duplicates.
type Report struct {
	Rejected map[int][]offsets.Rejection `json:"rejected,omitempty"` // by segment
	// Rows has, by offset, the stored row for a failed condition, and otherwise the resulting row for
	// Clause.Returning. Each is a JSON object, or null. One is missing if the tablet no longer knows it,
	// or if the rows exceed ReportedBytesMax.
	Rows map[int64]string `json:"rows,omitempty"`
}

// ReportedBytesMax bounds the rows of a Report.
const ReportedBytesMax = 4 << 20

// Rejection finds that of an offset in a segment. r may be nil.
func (r *Report) Rejection(segment int, offset int64) (_ offsets.Rejection, found bool) {
	if r == nil {
		return offsets.Rejection{}, false
	}
	list := r.Rejected[segment]
	i, found := slices.BinarySearchFunc(list, offset, func(r offsets.Rejection, offset int64) int { return cmp.Compare(r.Offset, offset) })
	if !found {
		return offsets.Rejection{}, false
	}
	return list[i], true
}

// Encode returns the empty string for an empty report.
func (r Report) Encode() string {
	if len(r.Rejected)+len(r.Rows) == 0 {
		return ""
	}
	text, _ := json.Marshal(r) // integers and strings cannot fail
	return string(text)
}

// ParseReport decodes the output of Encode. It returns nil for an empty report.
func ParseReport(text string) (*Report, error) {
	if text == "" {
		return nil, nil
	}
	r := &Report{}
	if err := json.Unmarshal([]byte(text), r); err != nil {
		return nil, fmt.Errorf("batch: report: %w", err)
	}
	return r, nil
}
