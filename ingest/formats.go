package ingest

// The formats of records, by their names in the configuration.

import (
	"fmt"

	"nyala/ingest/decode"
	"nyala/ingest/decode/avro"
	"nyala/ingest/decode/json"
)

// newFormat makes the decoder that the options name.
func newFormat(o decode.Options) (decode.Format, error) {
	switch o.Format {
	case "", "json", "json-schema":
		return json.New(o)
	case "avro":
		return avro.New(o)
	}
	return nil, fmt.Errorf("ingest: format %q is of a newer release: update nyala on this node", o.Format)
}
