package infer

// Detection of the record format.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/ingest/decode/avro"
	"nyala/internal/recordformat"
)

// signs describe the evidence for each format.
var signs = map[configs.Format]string{
	configs.FormatJSON:         "are JSON objects",
	configs.FormatJSONSchema:   "are JSON objects with a schema id",
	configs.FormatAvro:         "have the id of an Avro schema",
	configs.FormatProtobuf:     "have the id of a Protobuf schema",
	configs.FormatDebeziumJSON: "are Debezium or Kafka Connect JSON",
	configs.FormatDebeziumAvro: "are Debezium Avro",
	configs.FormatRaw:          "are not JSON objects and have no known schema id",
	configs.FormatOTLPLogs:     "are OpenTelemetry logs",
	configs.FormatOTLPTraces:   "are OpenTelemetry spans",
	configs.FormatOTLPMetrics:  "are OpenTelemetry metrics",
	configs.FormatInflux:       "are in InfluxDB's line protocol",
}

func isDebezium(f configs.Format) bool {
	return recordformat.Of(f).Debezium
}

func isJSON(f configs.Format) bool { return f != "" && recordformat.Of(f).PlainJSON() }

// needsRegistry is the format of a record that has a schema id when no registry is configured.
const needsRegistry configs.Format = "?"

var errNoRegistry = errors.New("its records have schema registry ids: pass --schema-registry URL, or a --config with kafka.schema_registry")

// formatVotes counts the values of each format.
type formatVotes struct {
	counts   map[configs.Format]int
	most     configs.Format // the most common format; empty if there are no values
	firstRaw *decode.Record // the first value that has no other format, or nil
}

// rawWarning returns a warning if raw has outvoted a format that at least a tenth of the values have, and
// otherwise "". Any other format shows the outvoted values as dead letters, but raw accepts them all.
func (v formatVotes) rawWarning() string {
	var second configs.Format
	all := 0
	for _, format := range slices.Sorted(maps.Keys(v.counts)) {
		all += v.counts[format]
		if format != v.most && v.counts[format] > v.counts[second] {
			second = format
		}
	}
	if v.most != configs.FormatRaw || 10*v.counts[second] < all {
		return ""
	}

	sign, remedy := signs[second], "infer again"
	if second == needsRegistry {
		sign, remedy = "have schema registry ids", "pass --schema-registry URL and infer again"
	}
	return fmt.Sprintf("%d of the last %d records %s, but %d are not in any known format, such as offset %d of partition %d, "+
		"so the format is raw and each value is stored in one column: to get a column for each field, "+
		"%s when most records are valid (with nyala run, pass a new directory as --data)",
		v.counts[second], all, sign, v.counts[v.most], v.firstRaw.Offset, v.firstRaw.Partition, remedy)
}

// formatOf counts the formats of the values.
func (in *inference) formatOf(ctx context.Context, records []decode.Record) (votes formatVotes, err error) {
	votes.counts = map[configs.Format]int{}
	byID := map[decode.SchemaID]configs.Format{}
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
					return formatVotes{}, err
				}
			}
			format = byID[frame.ID]
		} else if format == configs.FormatJSON || format == configs.FormatRaw {
			format = cmp.Or(telemetryOf(r.Value), format)
		}

		votes.counts[format]++
		if votes.counts[format] > votes.counts[votes.most] {
			votes.most = format
		}
		if format == configs.FormatRaw && votes.firstRaw == nil {
			votes.firstRaw = r
		}
	}
	if votes.most == needsRegistry {
		return formatVotes{}, errNoRegistry
	}
	return votes, nil
}

func (in *inference) formatOfID(ctx context.Context, id decode.SchemaID) (configs.Format, error) {
	if in.registry == nil {
		return needsRegistry, nil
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
	fields, _ := avro.Fields(s) // the trial reports any error
	if names := namesOf(fields); isEnvelope(names) || slices.Contains(names, deletedField) {
		return configs.FormatDebeziumAvro
	}
	return configs.FormatAvro
}

// deletedField is a field of Debezium's flattened events.
const deletedField = "__deleted"

func isEnvelope(names []string) bool {
	return slices.Contains(names, "op") && slices.Contains(names, "after") && (slices.Contains(names, "before") ||
		slices.Contains(names, "source"))
}

func namesOf(fields []decode.Field) (names []string) {
	for _, f := range fields {
		names = append(names, f.Name)
	}
	return names
}

func formatOfText(value []byte) configs.Format {
	value = bytes.TrimSpace(bytes.TrimPrefix(value, []byte("\xef\xbb\xbf")))
	if end, fault := decode.SkipValue(value, 0, 0); fault != "" || end < len(value) || value[0] != '{' {
		// The decoder accepts more than standard JSON: NaN, a trailing zero byte, and an object
		// inside a string.
		if bytes.HasPrefix(value, []byte(`{"`)) || bytes.HasPrefix(value, []byte(`"{\"`)) {
			return configs.FormatJSON
		}
		return configs.FormatRaw
	}
	object := membersOf(value)
	wrapped := len(object) == 2 && object["payload"] != nil && bytes.HasPrefix(object["schema"], []byte("{"))
	if wrapped || hasChange(object) {
		return configs.FormatDebeziumJSON
	}
	return configs.FormatJSON
}

// membersOf returns those members of a JSON object by which envelopes are recognized. All others
// have the name "".
func membersOf(value []byte) map[string][]byte {
	object := map[string][]byte{}
	for m := decode.MembersOf(bytes.TrimSpace(value)); m.Next() && m.Name != nil; {
		switch name := content(m.Name); string(name) {
		case "schema", "payload", "op", "before", "after", "source", deletedField:
			object[string(name)] = m.Value
		default:
			object[""] = m.Value
		}
	}
	return object
}

func hasChange(object map[string][]byte) bool {
	return object[deletedField] != nil || isEnvelope(slices.Collect(maps.Keys(object)))
}

// isChangeEvent distinguishes Debezium's JSON from other JSON in a Kafka Connect envelope.
func isChangeEvent(r decode.Record) bool {
	frame, _ := decode.FrameOf(&r)
	object := membersOf(r.Value[frame.At:])
	return hasChange(object) || hasChange(membersOf(object["payload"]))
}
