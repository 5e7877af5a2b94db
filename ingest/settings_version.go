package ingest

// Settings versions: which settings hold for a record.

import (
	"errors"
	"fmt"
	"math"

	"nyala/ingest/decode"
	"nyala/ingest/registry"
	"nyala/ingest/transform"
	"nyala/offsets"
	"nyala/store/schema"
)

// Settings say what becomes of a record: whether it is a row, and which one.
type Settings struct {
	decode.Options // but for Schema, which a settings version has
	Transforms     transform.Options
	// Past and Future bound how far the time in the table's range column may be from the record's
	// timestamp, in microseconds. 0 means no bound.
	Past, Future int64
	// LateLetters makes dead letters of records that come after their range was dropped. Otherwise
	// they are counted and left out.
	LateLetters bool
	Truncations Truncations
}

// Check says why the settings cannot make rows of a table, or returns nil.
func (s *Settings) Check(table *schema.Schema) error {
	_, err := newConverter(s, table)
	return err
}

// SettingsVersions are the versions of a connector's settings that still matter for records of its
// sources. What becomes of a record never changes, so each version begins in each source behind
// everything that was decided before it (docs/exactly-once.md).
//
// An owner keeps the SettingsVersions that it began with, and begins again when there are newer
// ones. It could not switch on its way: rows that it has made and not delivered may lie behind the
// offset where the new version begins.
type SettingsVersions struct {
	Version uint32            // number of the newest version; entries carry it
	Each    []SettingsVersion // oldest first, at least one
}

// SettingsVersion is one version of the settings.
type SettingsVersion struct {
	Settings Settings
	// why the settings cannot be read; this node then converts none of their records
	Unknown error
	Schema  *schema.Schema // schema for decoding; nil: the layout's
	// offset where the version begins; 0 for a source that is not listed
	From map[offsets.Source]int64
}

// schema is the schema for decoding. All schemas of a table route a row to the same tablet.
func (d *SettingsVersion) schema(l *Layout) *schema.Schema {
	if d.Schema != nil {
		return d.Schema
	}
	return l.Schema
}

// converter makes a converter for rows of a schema.
func (d *SettingsVersion) converter(s *schema.Schema, schemas *registry.Client) (*converter, error) {
	if d.Unknown != nil {
		return nil, d.Unknown
	}
	c, err := newConverter(&d.Settings, s)
	if err == nil {
		c.schemas.registry = schemas
	}
	return c, err
}

// at is the position of the version for an offset, and the offset where the next version begins.
// The position is -1 if the offset's settings are no longer kept: every record there was decided
// long ago.
func (d *SettingsVersions) at(s offsets.Source, offset int64) (i int, until int64) {
	until = math.MaxInt64
	for i = len(d.Each) - 1; i >= 0; i-- {
		from := d.Each[i].From[s]
		if from <= offset {
			return i, until
		}
		until = from
	}
	return -1, until
}

// ErrSettingsChanging is the answer of Options.SettingsVersions while the settings change. The
// owners wait.
var ErrSettingsChanging = errors.New("the settings are being changed")

// errBeginAgain ends the work of an owner that has to begin again.
var errBeginAgain = errors.New("ingest: the owner must begin again")

// settingsVersions are the present versions.
func (o *Options) settingsVersions() (*SettingsVersions, error) {
	switch {
	case o.SettingsVersions != nil:
		return o.SettingsVersions()
	case o.Decisions != nil:
		return o.Decisions()
	}
	return &SettingsVersions{Each: []SettingsVersion{{Settings: o.Settings}}}, nil
}

// useSettingsAt prepares the worker for the record at an offset. The first call takes the versions
// that the owner keeps. If there are newer ones, the owner begins again.
func (w *worker) useSettingsAt(l *Layout, offset int64) error {
	now, err := w.session.options.settingsVersions()
	if err != nil {
		return err
	}
	if w.versions == nil {
		w.versions = now
	}
	i, until := w.versions.at(w.source, offset)
	switch {
	case now.Version != w.versions.Version:
		w.refused(fmt.Sprintf("got settings version %d, the owner began with %d", now.Version, w.versions.Version))
		return errBeginAgain
	case i < 0:
		w.refused(fmt.Sprintf("the settings for offset %d are no longer kept: it is below the checkpoint", offset))
		return errBeginAgain
	}
	w.versionEnd = until
	s := w.versions.Each[i].schema(l)
	if w.converter != nil && i == w.version && sameSchema(w.schema, s) {
		return nil
	}
	d, err := w.versions.Each[i].converter(s, w.session.options.Kafka.Registry)
	if err != nil {
		return err
	}
	w.converter, w.version, w.schema, w.pool = d, i, s, w.session.connector.chunks(s)
	return nil
}
