package convert

// The outcomes of a record other than rows.

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// Rejection explains why a record did not become a row. It is a dead letter, unless it is skipped, can
// be awaited, or is one of the variables below, which callers compare by address.
type Rejection struct {
	Stage   string // decode or route
	Code    string // a short label for metrics
	Message string
	Skip    bool           // the record is skipped deliberately, and is not a dead letter
	Needs   *schema.Schema // the table schema that the record needs; nil if that is not the reason
	// Await is set if the record cannot be decided yet. It tries once to get what is missing, and
	// its error describes what the record is waiting for. After it succeeds, the record is
	// converted again.
	Await func(context.Context) error
}

// Outgrown is the outcome for a record whose rows exceed the limit of LimitExpansion. It decides
// nothing.
var Outgrown Rejection

// Truncation is the outcome for a record that deletes the rows of Converter.Scope. Its message is
// shown when a replayed dead letter turns out to be a truncation.
var Truncation = Rejection{Stage: "decode", Code: "truncate",
	Message: "truncate: a truncation is not replayed: it would delete the rows that came after it", Skip: true}

// noRow is the outcome for a record that is skipped deliberately.
var noRow = Rejection{Stage: "decode", Code: string(decode.NoRow), Message: "no_row: the connector's settings skip this record", Skip: true}

// tooLarge rejects a record or row of n bytes.
func tooLarge(what string, n int) *Rejection {
	return &Rejection{Stage: "decode", Code: string(decode.TooLarge),
		Message: fmt.Sprintf("too_large: got a %s of %d bytes, want at most %d", what, n, RecordBytesMax)}
}

func (c *Converter) truncationOutcome() *Rejection {
	if c.skipsTruncations {
		return &noRow
	}
	return &Truncation
}

// rejectionOf returns the outcome of a record for which decode.Decode produced no row.
func (c *Converter) rejectionOf(err error, r *kgo.Record) *Rejection {
	switch {
	case errors.Is(err, decode.ErrNoRow):
		return &noRow
	case errors.Is(err, decode.ErrWait):
		return c.schemas.Waiting(r.Timestamp)
	}
	if c.follower != nil && r.Value != nil {
		if why := c.follower.rejected(err); why != nil {
			return why
		}
	}
	code := "unknown"
	if bad, ok := errors.AsType[*decode.BadRecord](err); ok {
		code = string(bad.Reason)
	}
	return &Rejection{Stage: "decode", Code: code, Message: strings.TrimPrefix(err.Error(), "decode: ")}
}
