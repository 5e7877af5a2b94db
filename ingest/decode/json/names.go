package json

// The names in an object, for callers to whom null is not the same as absent.

import (
	"iter"

	"nyala/ingest/decode"
)

// Members lists the names of an object with the position of each one's value, as far as text is an
// object.
func Members(text []byte) iter.Seq2[[]byte, int] { return fieldsOf(text, decode.Space(text, 0)) }
