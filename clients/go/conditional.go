package nyala

// Conditional writes.

import (
	"context"
	"errors"
	"fmt"
	"strings"
)

// Outcome is the result of a conditional write.
type Outcome[R any] struct {
	Applied bool    // the condition was true; otherwise nothing was written
	Written Written // if Applied
	// Current is the row for which the condition was not true, or nil if the key had none.
	Current *R
	// CurrentKnown is false if Applied, without the right to read, and possibly after a retry.
	CurrentKnown bool
}

// PutIf writes a row, with any Op, if a condition is true for the stored one. An absent row has null in
// each column, also in its key. A condition that is not true is not an error.
func (t *Table[R]) PutIf(ctx context.Context, o WriteOptions, row R, c Condition) (Outcome[R], error) {
	return t.writeIf(ctx, o, row, c)
}

// DeleteIf deletes a row if a condition is true for it. The options may have a Source.
func (t *Table[R]) DeleteIf(ctx context.Context, o WriteOptions, key Key, c Condition) (Outcome[R], error) {
	if o.Op != "" && o.Op != Delete {
		return Outcome[R]{}, fmt.Errorf("nyala: DeleteIf does not take the Op %s", o.Op)
	}
	o.Op = Delete
	return t.writeIf(ctx, o, map[string]any(key), c)
}

func (t *Table[R]) writeIf(ctx context.Context, o WriteOptions, row any, c Condition) (out Outcome[R], err error) {
	if c.err != nil {
		return out, c.err
	} else if strings.TrimSpace(c.text) == "" {
		return out, errors.New("nyala: the condition must not be empty")
	}
	p := put{endpoint: t.endpoint, options: o, condition: c.text}
	if err := runPut(ctx, &p, []any{row}); codeOf(err) != "condition_failed" {
		return Outcome[R]{Applied: err == nil, Written: p.total}, err
	}
	if p.details.Row == nil {
		return out, nil
	}
	if err := decodeRow(p.details.Row, &out.Current, p.schema.row); err != nil {
		return Outcome[R]{}, fmt.Errorf("%w; the condition was not true", err)
	}
	out.CurrentKnown = true
	return out, nil
}
