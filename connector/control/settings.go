package control

// The text in which the catalog keeps a connector's settings.

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/transform"
	"nyala/offsets"
	"nyala/store/batch"
)

// settings are those of a connector that decide what becomes of a record. If one of them changes,
// the connector gets a new settings version. Other settings, such as the brokers' addresses or
// on_bad_record, do not belong here: they decide about no record.
//
// The same settings have the same text in every release: another text is a new settings version. So
// a release that adds a setting leaves it out of the text where it has its default.
type settings struct {
	Format         configs.Format         `json:"format"`
	Write          configs.Write          `json:"write"`
	TimestampUnit  configs.TimestampUnit  `json:"timestamp_unit"`
	OnUnknownField configs.OnUnknownField `json:"on_unknown_field"`
	Fields         map[string]string      `json:"fields,omitempty"`
	Add            map[string]string      `json:"add,omitempty"`
	TimeZone       string                 `json:"time_zone,omitempty"`
	Times          map[string]timeForm    `json:"times,omitempty"` // by column
	EmptyAsNull    bool                   `json:"empty_as_null,omitempty"`
	// Past and Future bound the times that the table takes, in microseconds. 0: there is no bound.
	Past   int64 `json:"past,omitempty"`
	Future int64 `json:"future,omitempty"`
	// Late says what becomes of records whose range was dropped. "": they are skipped.
	Late  configs.Late `json:"late,omitempty"`
	Rules decode.Rules `json:"rules,omitempty"` // version of the decoder's rules; 0 means the first
	recordSettings
	guardSettings
}

// guardSettings are those that came with catalog.FormatGuards and decode.ThirdRules. Each is left
// out of the text where it has its default.
type guardSettings struct {
	Edition   int               `json:"edition,omitempty"`
	KeyFormat configs.KeyFormat `json:"key_format,omitempty"`
}

// recordSettings are those that came with catalog.FormatRecords. Each is left out of the text where
// it has its default.
type recordSettings struct {
	CSV         decode.CSV        `json:"csv,omitzero"`
	CloudEvents bool              `json:"cloudevents,omitempty"`
	Where       string            `json:"where,omitempty"`
	DropFields  []string          `json:"drop_fields,omitempty"`
	Constants   map[string]string `json:"constants,omitempty"`
	HashColumns []string          `json:"hash_columns,omitempty"`
	// HashSecret is kept, and not only a fingerprint: after the file has got another one, records of
	// this version may still be read again. Dumps of the catalog hide it by its name.
	HashSecret []byte             `json:"hash_secret,omitempty"`
	OnTruncate configs.OnTruncate `json:"on_truncate,omitempty"`

	Schema    string `json:"schema,omitempty"`
	KeySchema string `json:"key_schema,omitempty"`
	Message   string `json:"message,omitempty"`
}

// timeForm is how a column's times are written, where that differs from the connector's setting.
type timeForm struct {
	Unit configs.TimestampUnit `json:"unit,omitempty"`
	Zone string                `json:"zone,omitempty"`
}

// errNewerSettings says that a newer release wrote the settings, and that this one cannot read
// them.
var errNewerSettings = errors.New("a newer nyala made them: restart this node with the nyala that the others run; until then its partitions wait")

// needsRecords tells whether a node that does not know catalog.FormatRecords would refuse the
// settings, or misread them: it takes every format for JSON.
func (s *settings) needsRecords() bool {
	added, err := json.Marshal(s.recordSettings)
	return err != nil || string(added) != "{}" || s.Format != "" && s.Format != configs.FormatJSON ||
		!slices.Contains([]configs.OnUnknownField{"", configs.UnknownFieldIgnore, configs.UnknownFieldDeadLetter}, s.OnUnknownField)
}

// needsGuards reports whether a node that does not know catalog.FormatGuards would reject the
// settings.
func (s *settings) needsGuards() bool {
	added, err := json.Marshal(s.guardSettings)
	return err != nil || string(added) != "{}"
}

// oldestRules is the oldest version of the decoder's rules that has all that the settings use.
func (s *settings) oldestRules() decode.Rules {
	if s.needsGuards() {
		return decode.ThirdRules
	}
	if s.TimeZone != "" || len(s.Times) > 0 || s.EmptyAsNull || s.needsRecords() {
		return decode.SecondRules
	}
	return decode.FirstRules
}

// text is the settings as the catalog keeps them, with the given version of the decoder's rules.
// The first release knows neither rules nor bounds, so its text has none.
func (s settings) text(rules decode.Rules) (string, error) {
	if s.Rules = rules; rules == decode.FirstRules {
		s.Rules, s.Past, s.Future = 0, 0, 0
	}
	text, err := json.Marshal(s)
	if err != nil {
		return "", fmt.Errorf("connector: text of settings: %w", err)
	}
	return string(text), nil
}

// settingsOf sorts the lists whose order has no meaning, because another text is a new version.
func settingsOf(k configs.Connector) settings {
	s := settings{
		Format: k.Format, Write: k.Write, TimestampUnit: k.TimestampUnit, OnUnknownField: k.OnUnknownField,
		Fields: map[string]string{}, Add: map[string]string{},
		TimeZone: k.TimeZone, Times: map[string]timeForm{}, EmptyAsNull: k.EmptyAsNull,
		recordSettings: recordSettings{
			CSV: decode.CSV(k.CSV), CloudEvents: k.CloudEvents, Where: k.Where, Constants: map[string]string{},
			DropFields: slices.Sorted(slices.Values(k.DropFields)), HashColumns: slices.Sorted(slices.Values(k.HashColumns)),
			HashSecret: []byte(k.HashSecret.Reveal()), OnTruncate: k.OnTruncate,
			Schema: k.Schema.Text, KeySchema: k.KeySchema.Text, Message: k.Message,
		},
		guardSettings: guardSettings{KeyFormat: k.KeyFormat},
	}
	if k.Edition > 1 {
		s.Edition = k.Edition
	}
	for _, c := range k.Constants {
		s.Constants[c.Column] = c.Text
	}
	for _, f := range k.Fields {
		s.Fields[f.Column] = f.Path
		form := timeForm{f.Unit, f.Zone}
		// Debezium's JSON takes no unit by default, so it matters that a column names one.
		if form.Unit == k.TimestampUnit && k.Format != configs.FormatDebeziumJSON {
			form.Unit = ""
		}
		if form.Zone == k.TimeZone {
			form.Zone = ""
		}
		if form != (timeForm{}) {
			s.Times[f.Column] = form
		}
	}
	for _, a := range k.Add {
		s.Add[a.Column] = a.String()
	}
	return s
}

// parseSettings reads settings as the catalog keeps them. newest is the newest version of the
// decoder's rules that this node knows. The error is errNewerSettings if they ask for more.
func parseSettings(text string, newest decode.Rules) (ingest.Settings, error) {
	var s settings
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields() // a setting of a newer release: without it, records would be read differently
	if err := d.Decode(&s); err != nil {
		return ingest.Settings{}, fmt.Errorf("%w (%w)", errNewerSettings, err)
	}
	if s.Rules > newest {
		return ingest.Settings{}, fmt.Errorf("%w (they ask for version %d of the decoder's rules, and version %d is the newest here)", errNewerSettings, s.Rules, newest)
	}
	out := ingest.Settings{
		Past: s.Past, Future: s.Future, LateLetters: s.Late == configs.LateDeadLetter, Truncations: truncations[s.OnTruncate],
		Transforms: transform.Options{CloudEvents: s.CloudEvents, Where: s.Where, Hash: s.HashColumns, Secret: transform.Secret(s.HashSecret)},
		Options: decode.Options{
			Rules: max(s.Rules, decode.FirstRules), Edition: s.Edition, Changes: s.Write == configs.WriteChanges,
			Fields: s.Fields, Add: s.Add, Drop: s.DropFields, CSV: s.CSV, KeyFormat: decode.KeyFormat(s.KeyFormat),
			TimestampUnit: timestampUnits[s.TimestampUnit], TimeZone: s.TimeZone, EmptyAsNull: s.EmptyAsNull,
			Evolve: s.OnUnknownField == configs.UnknownFieldEvolve, RefuseUnknownFields: s.OnUnknownField == configs.UnknownFieldDeadLetter,
			Given: decode.Given{Value: s.Schema, Key: s.KeySchema, Message: s.Message},
		},
	}
	if s.Format != configs.FormatJSON {
		out.Format = string(s.Format)
	}
	for column, text := range s.Constants {
		if out.Add == nil {
			out.Add = map[string]string{}
		}
		out.Add[column] = decode.ConstantPrefix + text
	}
	for column, form := range s.Times {
		if out.Times == nil {
			out.Times = map[string]decode.TimeForm{}
		}
		out.Times[column] = decode.TimeForm{
			Unit: timestampUnits[cmp.Or(form.Unit, s.TimestampUnit)], Zone: cmp.Or(form.Zone, s.TimeZone),
		}
	}
	if s.Write == configs.WriteInsert {
		out.Op = batch.Insert
	}
	return out, nil
}

// SettingsVersions are the settings versions of a connector as ingest takes them. newest is the
// newest version of the decoder's rules that this node knows. Settings that it cannot read keep it
// from deciding about their own records, and about no others.
func SettingsVersions(c *catalog.Connector, t *catalog.Table, newest decode.Rules) *ingest.SettingsVersions {
	out := &ingest.SettingsVersions{Version: c.InForce().Version}
	for _, v := range c.Versions {
		s, err := parseSettings(v.Settings, newest)
		if err != nil {
			err = fmt.Errorf("settings version %d is unknown here: %w", v.Version, err)
		}
		from := map[offsets.Source]int64{}
		for _, p := range v.From {
			from[offsets.Source{Connector: c.Name, Topic: p.Topic, Partition: p.Partition}] = p.Next
		}
		out.Each = append(out.Each, ingest.SettingsVersion{Settings: s, Unknown: err, Schema: t.SchemaAt(v.Schema), From: from})
	}
	return out
}

var truncations = map[configs.OnTruncate]ingest.Truncations{configs.TruncateApply: ingest.TruncateAlways, configs.TruncateSkip: ingest.TruncateNever}

var timestampUnits = map[configs.TimestampUnit]decode.Unit{
	configs.Seconds: decode.Seconds, configs.Milliseconds: decode.Milliseconds,
	configs.Microseconds: decode.Microseconds, configs.Nanoseconds: decode.Nanoseconds,
}

// RulesOf is the version of the decoder's rules that settings name, also if this node cannot read
// the rest of them.
func RulesOf(text string) decode.Rules {
	var s struct {
		Rules decode.Rules `json:"rules"`
	}
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return decode.FirstRules
	}
	return max(s.Rules, decode.FirstRules)
}

// Fingerprint is a short form of settings, which nodes exchange to compare their files.
func Fingerprint(settings string) string {
	sum := sha256.Sum256([]byte(settings))
	return hex.EncodeToString(sum[:8])
}
