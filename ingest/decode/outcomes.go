package decode

// Records that are neither rows nor bad.

import "errors"

// A format returns these instead of a reason if a record is neither a row nor bad.
const (
	NoRow Reason = "no_row" // the record is skipped deliberately
	Wait  Reason = "wait"   // Options.Schemas has not fetched its schema yet
)

// The errors of Decode for NoRow and Wait.
var (
	ErrNoRow = errors.New("decode: the record is skipped deliberately")
	ErrWait  = errors.New("decode: the record's schema is not fetched yet")
)
