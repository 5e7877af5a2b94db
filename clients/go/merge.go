package nyala

// Merges that return their rows, and overflows of sums.

import (
	"context"
	"errors"
	"fmt"
)

// ErrResultLost is in the error of a merge that was applied, but whose resulting rows are not known.
var ErrResultLost = errors.New("the write was applied, but its resulting rows are lost: do not repeat it")

// OverflowError means that some rows of a merge were rejected, because a sum would overflow. All other
// rows are stored, and a sequence number is used up. It wraps an Error with the code overflow.
type OverflowError struct {
	Count   int
	Reasons map[int]string // by the rows' indexes in the call; each request contributes at most 1,000
	cause   Error
}

func (e *OverflowError) Error() string {
	return fmt.Sprintf("%v; %d of the rows would overflow a sum, and all others are stored", &e.cause, e.Count)
}

func (e *OverflowError) Unwrap() error { return &e.cause }

// MergeAndGet merges up to 512 rows in one request, and returns each as it was just after its merge.
// It needs the right to read. The options may have a Source. It fails like Write, or with
// ErrResultLost.
func (t *Table[R]) MergeAndGet(ctx context.Context, o WriteOptions, rows ...R) ([]*R, error) {
	if o.Op != "" && o.Op != Merge {
		return nil, fmt.Errorf("nyala: MergeAndGet does not take the Op %s", o.Op)
	}
	o.Op = Merge
	p := put{endpoint: t.endpoint, options: o, returning: true}
	if err := runPut(ctx, &p, rows); err != nil {
		return nil, err
	} else if len(p.returned) != len(rows) {
		return nil, fmt.Errorf("nyala: %w", ErrResultLost)
	}
	merged := make([]*R, len(rows))
	for i, text := range p.returned {
		if err := decodeRow(text, &merged[i], p.schema.row); err != nil {
			return nil, fmt.Errorf("%w; %w", err, ErrResultLost)
		}
	}
	return merged, nil
}

// addOverflow records the rows that the last request has rejected.
func (p *put) addOverflow(e Error) {
	if p.overflow == nil {
		if len(p.details.Rows) > 0 {
			e.Message = p.details.Rows[0].Message // the node's own is about one part
		}
		p.overflow = &OverflowError{Reasons: map[int]string{}, cause: e}
	}
	p.overflow.Count += p.details.Rejected
	for _, row := range p.details.Rows {
		p.overflow.Reasons[p.done+row.Position-1] = row.Message
	}
}
