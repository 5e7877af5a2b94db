package json

// Support for formats that wrap a row's JSON in an envelope.

import "nyala/ingest/decode"

// FieldsAt returns what Fields would list if the object at an offset were the record.
func (d *Decoder) FieldsAt(s []byte, at int) []decode.Field { return d.list(s, at, &d.root) }
