package json

// The names in an object, for callers that distinguish null from absent.

import (
	"iter"

	"nyala/ingest/decode"
)

// Members yields an object's names and the positions of their values, up to the first syntax error.
func Members(text []byte) iter.Seq2[[]byte, int] { return decode.FieldsOf(text, decode.Space(text, 0)) }
