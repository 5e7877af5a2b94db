package batch

// The times of a Write's rows, by which a tablet decides about expired, deleted and newer rows.

import (
	"encoding/binary"
	"math"

	"nyala/store/schema"
)

// Expiry says which stored rows had expired when the rows of a Write were written. The sender computes
// it, so that Apply needs neither a clock nor the table's settings.
type Expiry struct {
	Column schema.ColumnID // a timestamp or a date
	// Bounds has, for each row of the entry, the lowest value of the column that had not expired. It is
	// empty if the entry has no Expiry.
	Bounds []int64
	// Late marks rows that are older than their position in the log, as those of a replay are. They let
	// no stored row expire, and do not shorten its life.
	Late bool
}

// NothingExpired is the bound of a row whose time is unknown or doubtful.
const NothingExpired int64 = math.MinInt64

// The flags of an entry with an Expiry, with Write.UnlessDeleted, and with Write.UnlessWritten.
const (
	hasExpiry        = 2
	hasUnlessDeleted = 4
	hasUnlessWritten = 8
)

func (w *Write) timeFlags() (flags byte) {
	if len(w.Expiry.Bounds) > 0 {
		flags |= hasExpiry
	}
	if len(w.UnlessDeleted) > 0 {
		flags |= hasUnlessDeleted
	}
	if len(w.UnlessWritten) > 0 {
		flags |= hasUnlessWritten
	}
	return flags
}

func (w *Write) timesBytes() int {
	n := 8 * (len(w.UnlessDeleted) + len(w.UnlessWritten))
	if len(w.Expiry.Bounds) > 0 {
		n += 8 + 8*len(w.Expiry.Bounds)
	}
	return n
}

func (w *Write) appendTimes(dst []byte) []byte {
	if e := w.Expiry; len(e.Bounds) > 0 {
		var late uint32
		if e.Late {
			late = 1
		}
		dst = binary.LittleEndian.AppendUint32(dst, uint32(e.Column))
		dst = binary.LittleEndian.AppendUint32(dst, late)
		dst = append(dst, BytesOf(e.Bounds)...)
	}
	dst = append(dst, BytesOf(w.UnlessDeleted)...)
	return append(dst, BytesOf(w.UnlessWritten)...)
}

// times parses the output of appendTimes.
func (c *cursor) times(p *Parsed, flags byte, rows int) error {
	if flags&hasExpiry != 0 {
		b, err := c.take(8 + 8*rows)
		if err != nil {
			return err
		}
		p.Expiry.Column = schema.ColumnID(binary.LittleEndian.Uint32(b))
		p.Expiry.Late = binary.LittleEndian.Uint32(b[4:]) != 0
		p.Expiry.Bounds = View[int64](b[8:], rows)
	}
	if flags&hasUnlessDeleted != 0 {
		b, err := c.take(8 * rows)
		if err != nil {
			return err
		}
		p.UnlessDeleted = View[int64](b, rows)
	}
	if flags&hasUnlessWritten != 0 {
		b, err := c.take(8 * rows)
		if err != nil {
			return err
		}
		p.UnlessWritten = View[int64](b, rows)
	}
	return nil
}
