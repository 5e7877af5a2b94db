package ingest

// The check that a truncation deletes no rows of another source table.

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/decode/debezium"
	"nyala/ingest/internal/convert"
	"nyala/internal/ingest/translate/envelope"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Bounds on the records before a truncation that the check reads again.
const (
	originSampleRecords = 1000
	originSampleBytes   = 8 << 20
)

// checkOrigin fails if the truncation in r might delete the rows of another source table. scope has
// the rows that it would delete.
//
// For example, a topic has the events of both orders_eu and orders_us, and no column names the source
// table. A truncation of orders_eu would then delete the rows of both. The check looks for such rows
// among the records before the truncation. A failure only blocks the partition, so unlike a record's
// outcome, it may depend on more than the record.
func (w *worker) checkOrigin(ctx context.Context, r *kgo.Record, scope batch.Scope) error {
	version, options := &w.versions.Each[w.version], w.session.options
	if version.Settings.Source.Table != "" {
		return nil
	}

	// The table's own columns need not name the source table, so a probe with other columns reads it.
	probe, err := newOriginProbe(version, options)
	if err != nil {
		return err
	}
	if _, why, err := probe.convert(ctx, probe.tables, r); err != nil || why != &convert.Truncation {
		return err
	}
	truncated := probe.tables.Scope()
	if truncated.All() {
		return nil // the event does not name its table
	}

	// The worker's converter would count the earlier records again, and record their sources.
	own, err := options.converter(version, w.schema)
	if err != nil {
		return err
	}
	before, err := takeSample(ctx, options.Kafka, w.topic, originSampleBytes, nil, func(spans []offsets.Range) map[int32]offsets.Range {
		if p := w.source.Partition; int(p) < len(spans) && spans[p].First < r.Offset {
			return map[int32]offsets.Range{p: {First: max(spans[p].First, r.Offset-originSampleRecords), Next: r.Offset}}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("cannot read the records before a truncation: %w", err)
	}

	rows := batch.NewBuilder(w.schema.Columns, 1)
	for i := range before.Records {
		// A record of another table is harmless unless it has left a row that the truncation deletes.
		earlier := kafkaRecord(&before.Records[i])
		rows.Reset()
		op, why, err := own.convertWaiting(ctx, earlier, rows)
		if err != nil {
			return err
		}
		if view := rows.View(); why != nil || op == batch.Delete || !scope.Covers(&view, 0) {
			continue
		}

		other, err := probe.mayBeOfAnother(ctx, earlier, truncated, scope.All())
		if err != nil {
			return err
		}
		if other {
			return fmt.Errorf("offset %d truncates one source table, but table %s may have rows of several, such as that of offset %d: "+
				"set on_truncate to apply, which deletes them all, or to skip, which keeps them all. "+
				"A column that takes the source table limits later truncations to their own rows", r.Offset, options.Table, earlier.Offset)
		}
	}
	return nil
}

// originProbe reads the source table of records.
type originProbe struct {
	tables *converter // decodes all fields that identify the table
	keys   *converter // the same, with the table as the primary key; nil for an envelope
	rows   *batch.Builder
}

// newOriginProbe returns a probe for the records of a settings version.
func newOriginProbe(of *SettingsVersion, o *Options) (p *originProbe, err error) {
	// The probe takes only the settings that say how to read a record. A filter or a bound would hide
	// the source table of the records that it rejects.
	v := SettingsVersion{Settings: Settings{Options: decode.Options{
		Format: of.Settings.Format, Given: of.Settings.Given, Changes: true, Fields: map[string]string{},
	}}}
	v.Settings.Transforms.CloudEvents = of.Settings.Transforms.CloudEvents

	// Its table has a column for each field that identifies a source table.
	prefix, names := "source.", debezium.TableFields[1:] // the first changes when Debezium's connector is recreated
	if e := of.Settings.Envelope; e != nil {
		source, err := envelope.Resolve(e)
		if err != nil {
			return nil, err
		}
		prefix, names = decode.EnclosingPrefix, source.Table
		v.Settings.Envelope = e
		v.Settings.Rows = of.Settings.Rows
		v.Settings.OriginOnly = true
	}
	s := &schema.Schema{}
	for i, name := range names {
		s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: name, Type: schema.Type{Kind: schema.String},
			Nullable: true})
		v.Settings.Fields[name] = prefix + name
	}

	p = &originProbe{rows: batch.NewBuilder(s.Columns, 1)}
	if p.tables, err = v.converter(s, o.Kafka.Registry, nil); err != nil || v.Settings.OriginOnly {
		return p, err
	}

	// With this primary key, a tombstone becomes a row only if its key names a table.
	keyed := *s
	keyed.Key = []int{s.Position("table")}
	p.keys, err = v.converter(&keyed, o.Kafka.Registry, nil)
	return p, err
}

func (p *originProbe) convert(ctx context.Context, c *converter, r *kgo.Record) (batch.Op, *convert.Rejection, error) {
	p.rows.Reset()
	return c.convertWaiting(ctx, r, p.rows)
}

// mayBeOfAnother reports whether a record belongs to a different table. If unscoped is set, a key
// that names its table, as Debezium's topic routing writes, also counts: other tables may have been
// idle recently.
func (p *originProbe) mayBeOfAnother(ctx context.Context, r *kgo.Record, table batch.Scope, unscoped bool) (bool, error) {
	_, why, err := p.convert(ctx, p.tables, r)
	if view := p.rows.View(); err != nil || (why == nil && !table.Covers(&view, 0)) {
		return true, err
	} else if p.keys == nil {
		return false, nil
	}
	tombstone := *r
	tombstone.Value = nil
	_, why, err = p.convert(ctx, p.keys, &tombstone)
	return unscoped && why == nil, err
}
