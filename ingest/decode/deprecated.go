package decode

// Names of release 9e26a73 that were renamed or moved. See docs/compatibility.md.

import "nyala/store/batch"

// Decoder appends one record as one row.
//
// Deprecated: use [Format] and [Decode].
type Decoder interface {
	Decode(r *Record, rows *batch.Builder) (batch.Op, error)
}
