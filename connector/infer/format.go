package infer

// Recognizes the format of records.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/decode/avro"
)

// signs say how each format is recognized.
var signs = map[configs.Format]string{
	configs.FormatJSON:         "are JSON objects",
	configs.FormatJSONSchema:   "are JSON objects that name a schema",
	configs.FormatAvro:         "name a schema of Avro",
	configs.FormatProtobuf:     "name a schema of Protobuf",
	configs.FormatDebeziumJSON: "are JSON as Debezium or Kafka Connect writes it",
	configs.FormatDebeziumAvro: "are Avro as Debezium writes it",
	configs.FormatRaw:          "are no JSON objects, and name no schema that is known",
}

func isDebezium(f configs.Format) bool {
	return f == configs.FormatDebeziumJSON || f == configs.FormatDebeziumAvro
}

// unasked stands for the format of a record whose schema no registry was asked for.
const unasked configs.Format = "?"

var errNoRegistry = errors.New("its records name schemas of a registry: give --schema-registry URL, or a --config with kafka.schema_registry")

// formatOf is the format of most values, and how many have it. It is empty if there are no values.
func (in *inference) formatOf(ctx context.Context, records []decode.Record) (most configs.Format, n int, err error) {
	votes, byID := map[configs.Format]int{}, map[decode.SchemaID]configs.Format{}
	for i := range records {
		r := &records[i]
		if r.Value == nil {
			continue
		}
		frame, framed := decode.FrameOf(r)
		format := formatOfText(r.Value[frame.At:])
		if framed && format == configs.FormatJSON {
			format = configs.FormatJSONSchema
		} else if framed && format == configs.FormatRaw {
			if byID[frame.ID] == "" {
				if byID[frame.ID], err = in.formatOfID(ctx, frame.ID); err != nil {
					return "", 0, err
				}
			}
			format = byID[frame.ID]
		}
		if votes[format]++; votes[format] > n {
			most, n = format, votes[format]
		}
	}
	if most == unasked {
		return "", 0, errNoRegistry
	}
	return most, n, nil
}

func (in *inference) formatOfID(ctx context.Context, id decode.SchemaID) (configs.Format, error) {
	if in.registry == nil {
		return unasked, nil
	}
	s, err := in.registry.Fetch(ctx, id)
	if errors.Is(err, decode.ErrUnknownSchema) {
		return configs.FormatRaw, nil
	} else if err != nil {
		return "", err
	}
	return formatOfSchema(s), nil
}

func formatOfSchema(s *decode.WriterSchema) configs.Format {
	switch s.Type {
	case decode.Protobuf:
		return configs.FormatProtobuf
	case decode.JSONSchema:
		return configs.FormatJSONSchema
	}
	fields, _ := avro.Fields(s) // the trial says what is wrong with it
	if names := namesOf(fields); isEnvelope(names) || slices.Contains(names, deletedField) {
		return configs.FormatDebeziumAvro
	}
	return configs.FormatAvro
}

// deletedField is in Debezium's flattened events.
const deletedField = "__deleted"

func isEnvelope(names []string) bool {
	return slices.Contains(names, "op") && slices.Contains(names, "after") && (slices.Contains(names, "before") || slices.Contains(names, "source"))
}

func namesOf(fields []decode.Field) (names []string) {
	for _, f := range fields {
		names = append(names, f.Name)
	}
	return names
}

func formatOfText(value []byte) configs.Format {
	value = bytes.TrimSpace(bytes.TrimPrefix(value, []byte("\xef\xbb\xbf")))
	var object map[string]json.RawMessage
	if err := json.Unmarshal(value, &object); err != nil || object == nil {
		// The decoder takes more than the standard: NaN, a zero at the end, an object in a string.
		if bytes.HasPrefix(value, []byte(`{"`)) || bytes.HasPrefix(value, []byte(`"{\"`)) {
			return configs.FormatJSON
		}
		return configs.FormatRaw
	}
	wrapped := len(object) == 2 && object["payload"] != nil && bytes.HasPrefix(object["schema"], []byte("{"))
	if wrapped || hasChange(object) {
		return configs.FormatDebeziumJSON
	}
	return configs.FormatJSON
}

func hasChange(object map[string]json.RawMessage) bool {
	return object[deletedField] != nil || isEnvelope(slices.Collect(maps.Keys(object)))
}

// isChangeEvent tells Debezium's JSON from other JSON that Kafka Connect wraps.
func isChangeEvent(r decode.Record) bool {
	var object, payload map[string]json.RawMessage
	frame, _ := decode.FrameOf(&r)
	return r.Value != nil && json.Unmarshal(r.Value[frame.At:], &object) == nil &&
		(hasChange(object) || json.Unmarshal(object["payload"], &payload) == nil && hasChange(payload))
}
