package control

// The transforms in a connector's settings, and the checks of a file that need a decoder.

import (
	"errors"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/transform"
	"nyala/store/where"
)

// transformSettings are a part of recordSettings.
type transformSettings struct {
	CSV         decode.CSV        `json:"csv,omitzero"`
	CloudEvents bool              `json:"cloudevents,omitempty"`
	Where       string            `json:"where,omitempty"`
	DropFields  []string          `json:"drop_fields,omitempty"`
	Constants   map[string]string `json:"constants,omitempty"`
	HashColumns []string          `json:"hash_columns,omitempty"`
	// HashSecret is kept, and not only a fingerprint: after the file has got another one, records of
	// this version may still be read again. Dumps of the catalog hide it by its name.
	HashSecret []byte `json:"hash_secret,omitempty"`
}

// transformsOf sorts the lists whose order means nothing: another text is a new settings version.
func transformsOf(k configs.Connector) transformSettings {
	t := transformSettings{
		CSV: decode.CSV(k.CSV), CloudEvents: k.CloudEvents, Where: k.Where, Constants: map[string]string{},
		DropFields: slices.Sorted(slices.Values(k.DropFields)), HashColumns: slices.Sorted(slices.Values(k.HashColumns)),
		HashSecret: []byte(k.HashSecret.Reveal()),
	}
	for _, c := range k.Constants {
		t.Constants[c.Column] = c.Text
	}
	return t
}

// addTransforms gives the transforms to settings that have their added columns.
func (t *transformSettings) addTransforms(s *ingest.Settings) {
	s.CSV, s.Drop = t.CSV, t.DropFields
	s.Transforms = transform.Options{CloudEvents: t.CloudEvents, Where: t.Where, Hash: t.HashColumns, Secret: transform.Secret(t.HashSecret)}
	for column, text := range t.Constants {
		if s.Add == nil {
			s.Add = map[string]string{}
		}
		s.Add[column] = decode.ConstantPrefix + text
	}
}

// DecodingChecks makes configs.Load check conditions and schemas, too.
func DecodingChecks() configs.Option {
	return configs.Decoding(configs.DecodingChecks{Where: checkWhere, Format: checkFormat})
}

func checkWhere(condition string, t configs.Table) (from, to int, err error) {
	s, err := tableSchema(t)
	if err != nil {
		return 0, 0, nil // the table's own faults are reported
	}
	_, err = where.BindLasting(condition, t.Name, s)
	if e, ok := errors.AsType[*where.Error](err); ok {
		from = min(e.At, len(condition))
		return from, min(from+len(e.Near), len(condition)), errors.New(e.What)
	}
	return 0, 0, err
}

func checkFormat(k configs.Connector, t configs.Table) (key string, err error) {
	table, err := tableSchema(t)
	if err != nil {
		return "", nil // the table's own faults are reported
	}
	text, err := settingsOf(k).text(decode.NewestRules)
	if err != nil {
		return "format", err
	}
	s, err := parseSettings(text, decode.NewestRules)
	if err == nil {
		err = s.Check(table)
	}
	if err == nil {
		return "", nil
	}
	message := strings.TrimPrefix(err.Error(), "decode: ")
	for _, key := range []string{"schema", "key_schema", "constants"} { // a decoder names the setting first
		if rest, ok := strings.CutPrefix(message, key+": "); ok {
			return key, errors.New(rest)
		}
	}
	return "format", errors.New(message)
}
