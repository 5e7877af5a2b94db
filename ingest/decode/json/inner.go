package json

// For formats that have a row's JSON inside an envelope.

import "nyala/ingest/decode"

// FieldsAt is what Fields would list if the object at a byte were the record.
func (d *Decoder) FieldsAt(s []byte, at int) []decode.Field { return d.list(s, at, &d.root) }
