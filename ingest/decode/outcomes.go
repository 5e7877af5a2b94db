package decode

// Records that are neither rows nor bad.

import "errors"

// What a format answers in place of a reason if a record is neither a row nor bad.
const (
	NoRow Reason = "no_row" // the record is left out on purpose
	Wait  Reason = "wait"   // Options.Schemas does not have its schema at hand
)

// The errors of Decode for NoRow and Wait.
var (
	ErrNoRow = errors.New("decode: the record is left out on purpose")
	ErrWait  = errors.New("decode: the record's schema is not at hand")
)
