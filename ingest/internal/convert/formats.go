package convert

// The record formats, by their names in the configuration.

import (
	"fmt"

	"nyala/ingest/decode"
	"nyala/ingest/decode/avro"
	"nyala/ingest/decode/csv"
	"nyala/ingest/decode/debezium"
	"nyala/ingest/decode/json"
	"nyala/ingest/decode/protobuf"
	"nyala/ingest/decode/raw"
	"nyala/internal/ingest/translate/envelope"
	"nyala/internal/ingest/translate/hbase"
	"nyala/internal/ingest/translate/influx"
	"nyala/internal/ingest/translate/otlp"
)

// NewFormat creates the decoder that the options select.
func NewFormat(o decode.Options) (decode.Format, error) {
	if o.Envelope != nil {
		return envelope.New(o)
	}
	if o.Rows != "" {
		return decode.NewBatches(o, newRowFormat)
	}
	return newRowFormat(o)
}

func newRowFormat(o decode.Options) (decode.Format, error) {
	switch o.Format {
	case "", "json", "json-schema":
		return json.New(o)
	case "avro":
		return avro.New(o)
	case "protobuf":
		return protobuf.New(o)
	case otlp.Logs, otlp.Traces, otlp.Metrics:
		return otlp.New(o)
	case "influx":
		return influx.New(o)
	case "csv":
		return csv.New(o)
	case "raw":
		return raw.New(o)
	case "debezium-json":
		return debezium.NewJSON(o)
	case "debezium-avro":
		return debezium.NewAvro(o)
	case decode.FormatHBase:
		return hbase.New(o)
	}
	return nil, fmt.Errorf("ingest: format %q needs a newer release: upgrade nyala on this node", o.Format)
}
