package infer

// The steps from a sample to a draft, and the trial run of a draft.

import (
	"context"
	"fmt"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/registry"
	"nyala/internal/recordformat"
)

// Records is the desired number of records in a sample.
const Records = 1000

// inference holds the state for inferring one topic.
type inference struct {
	*ingest.Sample
	registry *registry.Client   // nil if none is configured
	given    *configs.Connector // that the table must fit; nil if the connector is inferred too
	plain    *ingest.Trial      // the rows if all records are kept; set by guessKey
	target   Target
	key      []string      // the names of the primary key's columns; nil if it is inferred
	events   []changeEvent // by record; set by changeStream
}

// Propose returns the tables and connectors sections for a topic, and what the user should know
// even without reading them. schemas may be nil. Unless key is empty, the table has one row for each
// value of those columns.
func Propose(ctx context.Context, s *ingest.Sample, schemas *registry.Client, key []string,
) (sections string, warnings []string, err error) {
	drafts, warnings, err := (&inference{Sample: s, registry: schemas, key: key}).drafts(ctx)
	if err != nil {
		return "", nil, fmt.Errorf("infer: topic %s: %w", s.Topic, err)
	}
	if len(drafts) > 1 {
		return combine(drafts, ""), warnings, nil
	}
	return drafts[0].text(), warnings, nil
}

func (in *inference) draft(ctx context.Context) (*draft, error) {
	if len(in.key) > 0 && (in.hbaseDraft() != nil || in.changeStream() != nil) {
		return nil, errOwnKey
	}
	if d := in.hbaseDraft(); d != nil {
		return d, in.finish(ctx, d)
	}
	if stream := in.changeStream(); stream != nil {
		return in.draftOfChanges(ctx, stream)
	}
	s, err := in.shapeOf(ctx, in.Records, "-value", in.wholeBatches())
	if err != nil {
		return nil, err
	}
	if lines := in.delimited(s); lines != nil {
		s = lines
	} else if !recordformat.Of(s.format).Telemetry() { // values must not change the types of a protocol
		if err := in.readValues(ctx, s); err != nil {
			return nil, err
		}
	}
	d := newDraft(in.Topic, s)
	if s.warning != "" {
		d.warnings = append(d.warnings, s.warning)
	}
	d.events = in.hasEvents(d)
	d.unflattened = in.given != nil
	in.setTyping(d, nil)
	if err := in.addColumns(ctx, d, s); err != nil {
		return nil, err
	}
	if len(d.columns) == 0 {
		return nil, fmt.Errorf("its last %d records, read as %s, have no field with a value: retry when there are more records",
			len(in.Records), d.format)
	}
	d.addPosition()
	if err := in.guessKey(ctx, d); err != nil {
		return nil, err
	}
	if d.events && !s.typed && !s.hasDocuments() {
		d.warnings = append(d.warnings, noSchemasWarning)
	}
	if err := in.declareSource(ctx, d, nil); err != nil {
		return nil, err
	}
	return d, in.finish(ctx, d)
}

// finish completes a draft that has its key.
func (in *inference) finish(ctx context.Context, d *draft) error {
	if d.version == nil { // hbaseDraft chooses both
		in.guessVersion(d)
		d.buckets = max(1, min(in.Partitions, bucketsMax))
		d.bucketsWhy = fmt.Sprintf("the topic's number of partitions (%d), but at most %d", in.Partitions, bucketsMax)
	}
	if d.every == "" {
		d.bucketsWhy = fmt.Sprintf("enough for %d GB: without a range, choose one bucket for each %d GB of the final size",
			d.buckets*tabletGigabytes, tabletGigabytes)
	}
	if d.every == "" && in.Partitions > d.buckets {
		d.warnings = append(d.warnings, fmt.Sprintf("the topic has %d partitions, but the table has only %d buckets and no range: "+
			"if it will exceed %d GB, raise hash.buckets now, because a later change copies the table",
			in.Partitions, d.buckets, d.buckets*tabletGigabytes))
	}
	if !recordformat.Of(d.format).Opaque && d.cellVersions == nil {
		d.rescue = d.newColumn(jsonType, "rescued")
		d.rescue.why = "the values that no other column takes"
	}
	if in.given != nil { // TableFor has its own last trial
		return nil
	}
	return in.report(ctx, d)
}

// report describes what the finished draft does with the sample.
func (in *inference) report(ctx context.Context, d *draft) error {
	t, err := in.try(ctx, d, in.Records, nil)
	if err != nil {
		return err
	}
	d.head = fmt.Sprintf("Inferred for topic %s. It accepts %d of the last %d records.", in.Topic, len(in.Records)-len(t.Refused),
		len(in.Records))
	if len(in.Records) == 0 {
		d.head = fmt.Sprintf("Inferred for topic %s from its schema. The topic has no records to test it with.", in.Topic)
	} else if len(t.Refused) > 0 {
		d.warnings = append(d.warnings, fmt.Sprintf("%d of the last %d records would become dead letters, such as: %s", len(t.Refused),
			len(in.Records), printable(t.Refused[0])))
	}
	rescued, last := 0, &t.Rows.Columns[len(t.Rows.Columns)-1]
	for row := range last.Rows {
		if d.rescue != nil && !last.IsNull(row) && !last.IsKept(row) { // a partial update has a cell in any case
			rescued++
		}
	}
	if rescued > 0 {
		d.warnings = append(d.warnings, fmt.Sprintf("%d of the sample's %d rows have values that only the column %s takes",
			rescued, last.Rows, d.rescue.Name))
	}
	return nil
}

// bucketsMax is enough to keep a three-node cluster busy. Each bucket adds one tablet to each
// range.
const bucketsMax = 4

// tabletGigabytes is the size of a tablet from which the status recommends a rebuild.
const tabletGigabytes = 50

// restOfFile completes a draft to a valid configuration. Its addresses are never dialed.
const restOfFile = `
cluster: {name: c, nodes: [{id: n1, peer: "node.invalid:1", http: "node.invalid:2", data: d}]}
kafka: {brokers: ["kafka.invalid:1"], schema_registry: {url: "http://registry.invalid"}}
`

// try runs records through the connector that the draft describes.
func (in *inference) try(ctx context.Context, d *draft, records []decode.Record, listed func([]decode.Field)) (*ingest.Trial, error) {
	v, err := settingsOf(d.text(), in.decodeAsGiven)
	if err != nil {
		return nil, err
	}
	return ingest.Try(ctx, v, in.registry, records, listed)
}

// settingsOf parses the sections as a cluster would.
func settingsOf(sections string, edits ...func(*configs.Connector)) (*ingest.SettingsVersion, error) {
	c, err := configs.Parse("the draft", []byte(sections+restOfFile), nil, nil)
	if err != nil {
		return nil, err
	}
	for _, edit := range edits {
		edit(&c.Connectors[0])
	}
	return firstSettings(c)
}

// firstSettings returns the settings of a configuration with one table and its connector.
func firstSettings(c *configs.Config) (*ingest.SettingsVersion, error) {
	w, err := control.Wanted(c)
	if err != nil {
		return nil, err
	}
	k := &catalog.Connector{Versions: []catalog.SettingsVersion{{Version: 1, Schema: 1, Settings: w.Connectors[0].Settings}}}
	t := &catalog.Table{TableSpec: w.Tables[len(w.Tables)-1], HasDefaultBounds: true}
	return &control.SettingsVersions(k, t).Each[0], nil
}
