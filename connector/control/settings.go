package control

// The versioned text in which the catalog stores a connector's settings.

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/transform"
	"nyala/internal/generation"
	"nyala/internal/mirror"
	"nyala/internal/protobundle"
	"nyala/internal/recordformat"
	"nyala/internal/rule"
	"nyala/offsets"
	"nyala/store/batch"
)

// settings are the connector settings that determine what a record becomes. Changing any of them
// creates a new settings version. Other settings, such as the brokers' addresses or on_bad_record,
// do not belong here.
//
// The same settings must have the same text in every release, because a different text is a new
// settings version. A new setting is therefore omitted from the text while it has its default.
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
	// Past and Future bound the times that the table accepts, in microseconds. 0 means unbounded.
	Past   int64 `json:"past,omitempty"`
	Future int64 `json:"future,omitempty"`
	// Late is the policy for records whose range was dropped. "" skips them.
	Late  configs.Late `json:"late,omitempty"`
	Rules decode.Rules `json:"rules,omitempty"` // version of the decoder's rules; 0 means the first
	recordSettings
	format6Settings
	Rescue     string                `json:"rescue,omitempty"`     // needs format 7 and decode.FourthRules
	Nested     configs.Nested        `json:"nested,omitempty"`     // likewise; empty for json
	Envelope   decode.ChangeEnvelope `json:"envelope,omitzero"`    // needs Translated
	HBase      decode.HBase          `json:"hbase,omitzero"`       // likewise
	Translated bool                  `json:"translated,omitempty"` // likewise; see configs.Connector.Translated

	LengthPrefixed bool `json:"length_prefixed,omitempty"` // needs the same as Rescue

	OtherRescues []decode.RescueLayout `json:"other_rescues,omitempty"` // omitted without rule.DerivedColumns
	TableHashes  []tableHash           `json:"table_hashes,omitempty"`  // omitted without rule.HashedCopies
	Source       mirror.Source         `json:"source,omitzero"`         // the table's; needs format 8 and decode.FifthRules

	Expiry ingest.ColumnBounds   `json:"expiry,omitzero"`  // omitted without rule.ExpiryBounds
	Bounds []ingest.ColumnBounds `json:"bounds,omitempty"` // of columnBounds; omitted without rule.ColumnBounds

	Counted []string `json:"counted,omitempty"` // the columns with merge: count, which needs format 10
}

// format6Settings need format 6 and decode.ThirdRules. Each is omitted from the text
// while it has its default.
type format6Settings struct {
	Edition   int               `json:"edition,omitempty"`
	KeyFormat configs.KeyFormat `json:"key_format,omitempty"`
	Rows      string            `json:"rows,omitempty"`
	Decimals  configs.Decimals  `json:"decimals,omitempty"`
	// DroppedColumns are set only if unknown fields have an effect, or are rescued.
	DroppedColumns []string `json:"dropped_columns,omitempty"`
}

// recordSettings need format 5. Each is omitted from the text while it has its
// default.
type recordSettings struct {
	CSV         decode.CSV        `json:"csv,omitzero"`
	CloudEvents bool              `json:"cloudevents,omitempty"`
	Where       string            `json:"where,omitempty"`
	DropFields  []string          `json:"drop_fields,omitempty"`
	Constants   map[string]string `json:"constants,omitempty"`
	HashColumns []string          `json:"hash_columns,omitempty"`
	// HashSecret is stored in full, because old records may be decoded again after the file's
	// secret has changed. Dumps of the catalog redact it by its field name.
	HashSecret []byte             `json:"hash_secret,omitempty"`
	OnTruncate configs.OnTruncate `json:"on_truncate,omitempty"`

	Schema    string `json:"schema,omitempty"`
	KeySchema string `json:"key_schema,omitempty"`
	Message   string `json:"message,omitempty"`
}

// timeForm is a column's time format, if that differs from the connector's.
type timeForm struct {
	Unit configs.TimestampUnit `json:"unit,omitempty"`
	Zone string                `json:"zone,omitempty"`
}

// errNewerSettings means that a newer release wrote the settings, and this binary cannot read them.
var errNewerSettings = errors.New(
	"a newer nyala wrote them: restart this node with the nyala that the others run; until then its partitions wait")

// needsRecords reports whether a node without format 5 would reject the settings, or
// misread them by treating every format as JSON.
func (s *settings) needsRecords() bool {
	added, err := json.Marshal(s.recordSettings)
	//nyala:allow formats release 0.1.0 had only json
	return err != nil || string(added) != "{}" || s.Format != "" && s.Format != configs.FormatJSON ||
		!slices.Contains([]configs.OnUnknownField{"", configs.UnknownFieldIgnore, configs.UnknownFieldDeadLetter}, s.OnUnknownField)
}

// needsFormat6 reports whether a node without format 6 would reject the settings.
func (s *settings) needsFormat6() bool {
	if protobundle.Is(s.Schema+s.KeySchema) || slices.Contains(slices.Collect(maps.Values(s.Add)), string(configs.AddType)) {
		return true
	}
	added, err := json.Marshal(s.format6Settings)
	return err != nil || string(added) != "{}" || s.CSV.NoQuotes || s.Write == configs.WriteMerge
}

// oldestRules returns the oldest decoding rules that support everything that the settings use.
func (s *settings) oldestRules() decode.Rules {
	if !s.Source.IsZero() || s.Envelope.BeforePrefix != "" || s.HBase.HasLayout() || len(s.HBase.Unsigned) > 0 {
		return decode.FifthRules
	}
	for _, source := range s.Add {
		if strings.HasPrefix(source, decode.TimePrefix) {
			return decode.FourthRules
		}
	}
	if s.Rescue != "" || s.Nested != "" || s.Translated || s.LengthPrefixed || strings.Contains(s.Rows, decode.EachElement+".") {
		return decode.FourthRules
	}
	if s.needsFormat6() {
		return decode.ThirdRules
	}
	if s.TimeZone != "" || len(s.Times) > 0 || s.EmptyAsNull || s.needsRecords() {
		return decode.SecondRules
	}
	return decode.FirstRules
}

// text returns the settings as the catalog stores them, with the given decoding rules. Data format
// 1 has neither rules nor bounds, so the text for the first rules omits them.
func (s settings) text(rules decode.Rules) (string, error) {
	s.Rules = rules
	if rules < decode.Rules(rule.ColumnBounds) {
		s.Bounds = nil
	}
	if rules < decode.Rules(rule.ExpiryBounds) {
		s.Expiry = ingest.ColumnBounds{}
	}
	if rules < decode.Rules(rule.DerivedColumns) {
		s.OtherRescues = nil
	}
	if rules < decode.Rules(rule.HashedCopies) {
		s.TableHashes = nil
	}
	if rules == decode.FirstRules {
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
		TimeZone: k.TimeZone, Times: map[string]timeForm{}, EmptyAsNull: k.EmptyAsNull, Rescue: k.Rescue,
		Envelope: decode.ChangeEnvelope(k.Envelope), LengthPrefixed: k.LengthPrefixed,
		recordSettings: recordSettings{
			CSV: decode.CSV(k.CSV), CloudEvents: k.CloudEvents, Where: k.Where, Constants: map[string]string{},
			DropFields: slices.Sorted(slices.Values(k.DropFields)), HashColumns: slices.Sorted(slices.Values(k.HashColumns)),
			HashSecret: []byte(k.HashSecret.Reveal()), OnTruncate: k.OnTruncate,
			Schema: k.Schema.Text, KeySchema: k.KeySchema.Text, Message: k.Message,
		},
		format6Settings: format6Settings{KeyFormat: k.KeyFormat, Rows: k.Rows, Decimals: k.Decimals},
	}
	s.HBase = decode.HBase{Table: k.HBase.Table, Text: slices.Sorted(slices.Values(k.HBase.Text)), Qualifier: keyParts(k.HBase.Qualifier),
		RowKey: keyParts(k.HBase.RowKey), Encoding: k.HBase.Encoding, Unsigned: slices.Sorted(slices.Values(k.HBase.Unsigned))}
	if k.Nested != configs.NestedJSON {
		s.Nested = k.Nested
	}
	s.Translated = k.Translated()
	if s.Translated {
		s.Rows = decode.WholeValue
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
		// Debezium JSON has no default unit, so a column's explicit unit must be kept.
		if form.Unit == k.TimestampUnit && !recordformat.Of(k.Format).InlineSchemas {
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

func keyParts(parts []configs.KeyPart) (out []decode.KeyPart) {
	for _, p := range parts {
		out = append(out, decode.KeyPart(p))
	}
	return out
}

// parseSettings parses settings as the catalog stores them. newest is the newest decoding rules
// that this node supports. The error is errNewerSettings if the settings need more.
func parseSettings(text string, newest decode.Rules) (ingest.Settings, error) {
	var s settings
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields() // ignoring a newer release's setting would decode records differently
	if err := d.Decode(&s); err != nil {
		return ingest.Settings{}, fmt.Errorf("%w (%w)", errNewerSettings, err)
	}
	if s.Rules > newest {
		return ingest.Settings{}, fmt.Errorf("%w (they need version %d of the decoder's rules, and this binary supports up to version %d)",
			errNewerSettings, s.Rules, newest)
	}
	out := ingest.Settings{
		Past: s.Past, Future: s.Future, LateLetters: s.Late == configs.LateDeadLetter, Truncations: truncations[s.OnTruncate],
		Expiry: s.Expiry, Bounds: s.Bounds,
		Transforms: transform.Options{CloudEvents: s.CloudEvents, Where: s.Where, Hash: s.HashColumns,
			Secret: transform.Secret(s.HashSecret)},
		Options: decode.Options{
			Rules: max(s.Rules, decode.FirstRules), Edition: s.Edition, Changes: s.Write == configs.WriteChanges,
			Fields: s.Fields, Add: s.Add, Drop: s.DropFields, CSV: s.CSV, KeyFormat: decode.KeyFormat(s.KeyFormat), Rows: s.Rows,
			TimestampUnit: timestampUnits[s.TimestampUnit], TimeZone: s.TimeZone, EmptyAsNull: s.EmptyAsNull,
			Decimals: string(s.Decimals), Rescue: s.Rescue, HBase: s.HBase, TypedNested: s.Nested == configs.NestedTyped,
			Evolve:              s.OnUnknownField == configs.UnknownFieldEvolve,
			RefuseUnknownFields: s.OnUnknownField == configs.UnknownFieldDeadLetter,
			Given:               decode.Given{Value: s.Schema, Key: s.KeySchema, Message: s.Message, LengthPrefixed: s.LengthPrefixed},
			DroppedColumns:      s.DroppedColumns,
			OtherRescues:        s.OtherRescues,
			Source:              s.Source,
			Counted:             s.Counted,
		},
	}
	if s.Envelope.Like+s.Envelope.Op != "" {
		out.Envelope = &s.Envelope
	}
	//nyala:allow formats the default is passed as the empty name
	if s.Format != configs.FormatJSON {
		out.Format = string(s.Format)
	}
	for _, h := range s.TableHashes {
		out.Transforms.TableHashes = append(out.Transforms.TableHashes,
			transform.TableHash{Column: h.Column, Field: h.Field, Secret: transform.Secret(h.Secret)})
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
	} else if s.Write == configs.WriteMerge {
		out.Op = batch.Merge
	}
	return out, nil
}

// ParseSettings parses settings as the catalog stores them. They include the default bounds, which the caller
// must remove with ApplyingBounds if it converts records.
func ParseSettings(text string) (ingest.Settings, error) {
	return parseSettings(text, decode.NewestRules)
}

// SettingsVersions converts a connector's settings versions for package ingest. newest is the
// newest decoding rules that this node supports. A version that the node cannot read blocks only
// the records that it applies to.
func SettingsVersions(c *catalog.Connector, t *catalog.Table, newest decode.Rules) *ingest.SettingsVersions {
	out := &ingest.SettingsVersions{Version: c.InForce().Version, Paused: c.Desired != catalog.Running}
	out.Generations = func() (generation.Logs, bool) { return t.Generations, len(t.Generations) > 0 }
	for _, v := range c.Versions {
		s, err := parseSettings(v.Settings, newest)
		if err != nil {
			err = fmt.Errorf("settings version %d is unknown here: %w", v.Version, err)
		}
		s.Bounds = ApplyingBounds(s.Bounds, t.HasDefaultBounds)
		from := map[offsets.Source]int64{}
		for _, p := range v.From {
			from[offsets.Source{Connector: c.Name, Topic: p.Topic, Partition: p.Partition}] = p.Next
		}
		out.Each = append(out.Each, ingest.SettingsVersion{Settings: s, Unknown: err, Schema: t.SchemaAt(v.Schema), From: from})
	}
	return out
}

var truncations = map[configs.OnTruncate]ingest.Truncations{configs.TruncateApply: ingest.TruncateAlways,
	configs.TruncateSkip: ingest.TruncateNever}

var timestampUnits = map[configs.TimestampUnit]decode.Unit{
	configs.Seconds: decode.Seconds, configs.Milliseconds: decode.Milliseconds,
	configs.Microseconds: decode.Microseconds, configs.Nanoseconds: decode.Nanoseconds,
}

// RulesOf returns the decoding rules that the settings name, even if this node cannot read the rest
// of them.
func RulesOf(text string) decode.Rules {
	var s struct {
		Rules decode.Rules `json:"rules"`
	}
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return decode.FirstRules
	}
	return max(s.Rules, decode.FirstRules)
}

// SameSettings reports whether the wanted settings differ from the active ones at most in their
// decoding rules, which change with an upgrade.
func SameSettings(active, wanted string) bool {
	var s settings
	if active == wanted || json.Unmarshal([]byte(wanted), &s) != nil {
		return active == wanted
	}
	text, err := s.text(RulesOf(active))
	return err == nil && text == active
}

// Fingerprint returns a short hash of settings, which nodes exchange to compare their configuration
// files.
func Fingerprint(settings string) string {
	sum := sha256.Sum256([]byte(settings))
	return hex.EncodeToString(sum[:8])
}
