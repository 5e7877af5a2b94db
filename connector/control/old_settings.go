package control

// The settings that releases up to 0.7.0 have stored, and how this decoder continues them.
//
// Those releases had a second set of results, edition 1, for a connector without edition: 2. Such a
// connector inherits ordinary settings that give the same keys and most of the same values. If no
// setting can promise the same keys, it stops until its user consents (old_keys.go).
//
// While a node of 0.7.0 may lead, the stored text must stay as that release writes it, or the two leaders
// would undo each other. It is then translated whenever it is read. From FeatureOneDecoder on, the leader
// stores the translation as a new settings version, and settings.Inherited remembers what the definition
// lacks. No definition is rewritten, so this also covers the nodes' files and old backups.

import (
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/internal/recordformat"
	"nyala/store/schema"
)

// The keys that a connector can inherit, and the lines that set them in a definition.
const (
	inheritsNulls     = "nulls"
	inheritsBytes     = "bytes"
	inheritsKeyFormat = "key_format"
)

var inheritedLine = map[string]string{
	inheritsNulls:     "nulls: default",
	inheritsBytes:     "bytes: base64",
	inheritsKeyFormat: "key_format: text",
}

// derivedSince is the first version of the decoder that checked the sources of change events, and that
// removed a column's rescued values when it wrote that column.
const derivedSince = 5

// WantedAt returns what the leader plans under a view. declared is the result of Wanted for c.
func WantedAt(c *configs.Config, declared catalog.Wanted, view *catalog.Snapshot) catalog.Wanted {
	w := declared
	w.Connectors = slices.Clone(declared.Connectors)
	for i := range w.Connectors {
		w.Connectors[i].Settings = continuing(c, c.Connectors[i], w.Connectors[i].Settings, view)
	}
	return w
}

// continuing returns the wanted settings of a connector whose definition alone gives declared.
func continuing(c *configs.Config, k configs.Connector, declared string, view *catalog.Snapshot) string {
	if !view.Supports(catalog.FeatureOneDecoder) {
		return textOfFormat10(c, k)
	}
	known, exists := view.Connector(k.Name)
	if !exists || k.Edition == configs.LastEdition || known.InForce().Settings == declared {
		return declared
	}
	t, _ := view.Table(known.Table)
	if NeedsConsent(known, t, HasRegistry(c, k)) != "" {
		return textOfFormat10(c, k)
	}

	// Settings of a newer release inherit nothing, and the status reports them.
	active, _ := parseSettings(known.InForce().Settings)
	s := settingsIn(c, k)
	s.Inherited = lackedBy(k, active.inheritance(t.SchemaAt(known.InForce().Schema)))
	s.inherit(s.Inherited)
	return s.text()
}

// textOfFormat10 returns a connector's settings as release 0.7.0 derives them from the definition.
func textOfFormat10(c *configs.Config, k configs.Connector) string {
	editionOf := func(k configs.Connector) int {
		if k.Edition == configs.LastEdition {
			return k.Edition
		}
		return 0
	}

	s := settingsIn(c, k)
	s.Edition = editionOf(k)
	s.OtherRescues = otherRescues(c, k, func(k configs.Connector) rescueLayout {
		layout := rescueLayoutOf(k)
		layout.Edition = editionOf(k)
		return layout
	})
	return s.text()
}

func (s *settings) isEdition1() bool { return s.Edition != configs.LastEdition }

// inheritance returns the keys that the settings have from edition 1. Without a table, it assumes that a
// column has a default, and that none is filled from the record's key.
func (s *settings) inheritance(table *schema.Schema) (keys []string) {
	if !s.isEdition1() {
		return s.Inherited
	}

	// A merge has always stored null.
	takesNull := func(c schema.Column) bool { return c.Nullable && c.Default != nil && (s.ofValue(&c) || s.ofKey(&c)) }
	if s.Write != configs.WriteMerge && (table == nil || slices.ContainsFunc(table.Columns, takesNull)) {
		keys = append(keys, inheritsNulls)
	}
	if recordformat.Of(s.Format).HasBytes() {
		keys = append(keys, inheritsBytes)
	}
	if table != nil && s.keepsKeysAsText(table) {
		keys = append(keys, inheritsKeyFormat)
	}
	return keys
}

func (s *settings) inherit(keys []string) {
	for _, key := range keys {
		switch key {
		case inheritsNulls:
			s.Nulls = configs.NullsDefault
		case inheritsBytes:
			s.Bytes = configs.BytesBase64
		case inheritsKeyFormat:
			s.KeyFormat = configs.KeyText
		}
	}
}

// lackedBy returns those of some inherited keys that a connector's definition leaves open.
func lackedBy(k configs.Connector, keys []string) []string {
	isSet := map[string]bool{
		inheritsNulls:     k.Nulls != "",
		inheritsBytes:     k.Bytes != "" || !recordformat.Of(k.Format).HasBytes(),
		inheritsKeyFormat: k.KeyFormat != "" || k.KeySchema.Text != "",
	}
	return slices.DeleteFunc(slices.Clone(keys), func(key string) bool { return isSet[key] })
}

// translated returns the settings with which this decoder reads the records of versions[0], whose settings
// are s. The others are the later versions.
func (s settings) translated(table *schema.Schema, versions []catalog.SettingsVersion) *settings {
	// With the consent, the user has chosen the settings that give the right keys. They must also apply to
	// the records that the stopped connector had only partly stored.
	if s.isEdition1() && s.keyChanges(table, true) != nil {
		i := slices.IndexFunc(versions, func(v catalog.SettingsVersion) bool { return HasLastEdition(v.Settings) })
		if i >= 0 && versions[i].Schema == versions[0].Schema {
			if consented, err := parseSettings(versions[i].Settings); err == nil {
				return &consented
			}
		}
	}
	s.inherit(s.inheritance(table))
	return &s
}

// mayDecideOtherwise reports whether the release that stored the settings has given any record another
// outcome than the translated settings do.
func (s *settings) mayDecideOtherwise(table *schema.Schema) bool {
	if s.Rules < catalog.DecoderVersion {
		return true
	}
	return s.isEdition1() && (recordformat.Of(s.Format).FoldsCase || s.readsKeyFields(table))
}

// HasOlderRecords reports whether a connector has a settings version whose records may have other outcomes
// than this decoder gives them.
func HasOlderRecords(k *catalog.Connector, t *catalog.Table) bool {
	return slices.ContainsFunc(k.Versions, func(v catalog.SettingsVersion) bool {
		s, err := parseSettings(v.Settings)
		return err == nil && s.mayDecideOtherwise(t.SchemaAt(v.Schema))
	})
}

// HasLastEdition reports whether stored settings are not of edition 1.
func HasLastEdition(text string) bool {
	s, err := parseSettings(text)
	return err != nil || !s.isEdition1()
}

// ClearsRescued reports whether a write under stored settings has removed the rescued values of its columns.
func ClearsRescued(text string) bool {
	s, err := parseSettings(text)
	return err != nil || s.Rules >= derivedSince
}

// InheritedLines returns the lines that a connector's definition lacks of its active settings.
func InheritedLines(k configs.Connector, known *catalog.Connector) []string {
	active, err := parseSettings(known.InForce().Settings)
	if err != nil || k.Edition == configs.LastEdition {
		return nil
	}
	return linesOf(lackedBy(k, active.Inherited))
}

func linesOf(keys []string) (lines []string) {
	for _, key := range keys {
		lines = append(lines, inheritedLine[key])
	}
	return lines
}

// AddLines returns the advice for some InheritedLines.
func AddLines(lines []string) string {
	return "add " + quoteLines(lines) + " to the connector, or `edition: 2` to accept today's defaults"
}

func quoteLines(lines []string) string { return "`" + strings.Join(lines, "` and `") + "`" }

// DecodeAlike reports whether two definitions of a connector have the same settings for their records.
func DecodeAlike(a, b configs.Connector) bool {
	first, second := settingsOf(a), settingsOf(b)
	return first.text() == second.text()
}

// HasRegistry reports whether the Kafka cluster of a connector has a schema registry.
func HasRegistry(c *configs.Config, k configs.Connector) bool {
	kafka := c.KafkaNamed(k.Kafka)
	return kafka != nil && kafka.SchemaRegistry != nil
}
