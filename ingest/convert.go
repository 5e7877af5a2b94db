package ingest

// The converters of a connector. Package convert turns a record into its rows.

import (
	"context"

	"nyala/ingest/decode"
	"nyala/ingest/internal/convert"
	"nyala/ingest/registry"
	"nyala/internal/generation"
	"nyala/internal/mirror"
	"nyala/store/schema"
)

// converter is a convert.Converter that also knows the generations of offsets (convert_generation.go),
// and can wait for what a record needs. Ingestion, `nyala verify` and dead letter replay share it, so
// that they cannot disagree.
type converter struct {
	*convert.Converter
	offsetUse generation.Use
}

// newConverter creates a converter for the rows of a table. schemas and mirrors may be nil.
func newConverter(s *Settings, table *schema.Schema, schemas *registry.Client, mirrors Mirrors) (*converter, error) {
	settings := &convert.Settings{
		Options: s.Options, Transforms: s.Transforms, Bounds: s.bounds(table), SkipsTruncations: s.Truncations == TruncateNever,
		SourcesUnchecked: s.SourcesUnchecked,
	}
	created, err := convert.New(settings, table, schemas, mirrors)
	if err != nil {
		return nil, err
	}
	return &converter{Converter: created, offsetUse: s.OffsetUse(table)}, nil
}

// converter creates a converter for a schema.
func (d *SettingsVersion) converter(s *schema.Schema, schemas *registry.Client, mirrors Mirrors) (*converter, error) {
	if d.Unknown != nil {
		return nil, d.Unknown
	}
	return newConverter(&d.Settings, s, schemas, mirrors)
}

// converter creates the converter for one of the connector's settings versions.
func (o *Options) converter(v *SettingsVersion, s *schema.Schema) (*converter, error) {
	return v.converter(s, o.Kafka.Registry, o.Host.Mirrors())
}

// Mirrors is the cluster's record of what a connector's change events have said of their source. All
// methods are safe for concurrent use.
type Mirrors interface {
	// History returns the connector's history, which may be stale.
	History() mirror.History
	// Lacks reports whether Record must be called for a note.
	Lacks(mirror.Note) bool
	// Record stores a note, and waits until the other methods see it. It is idempotent.
	Record(context.Context, mirror.Note) error
}

// Letters lists all reasons for which a record can become a dead letter.
func Letters() (list []Letter) {
	for _, r := range decode.Reasons {
		list = append(list, Letter{"decode", string(r)})
	}
	return append(list, Letter{"route", convert.TooOld}, Letter{"route", convert.TooFarAhead},
		Letter{overflowedBefore.Stage, overflowedBefore.Code}, Letter{rangeRejected.Stage, rangeRejected.Code},
		Letter{rangeDropped.Stage, rangeDropped.Code})
}

// rangeRejected is the rejection of a row whose range the table does not accept.
var rangeRejected = convert.Rejection{Stage: "route", Code: "range_refused",
	Message: "range_refused: the table has no range partition for this row"}
