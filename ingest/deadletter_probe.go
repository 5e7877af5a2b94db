package ingest

// Evaluates a condition on the rows that dead letters would have become.

import (
	"context"
	"iter"
	"slices"
	"time"

	"nyala/ingest/decode"
	"nyala/ingest/internal/convert"
	"nyala/ingest/registry"
	"nyala/ingest/transform"
	"nyala/internal/generation"
	"nyala/internal/mirror"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/where"
)

// Probe decodes only the columns of a condition, so an error elsewhere in a record does not matter.
// It is not safe for concurrent use.
type Probe struct {
	Condition *where.Condition
	Versions  *SettingsVersions // of one connector, with their schemas
	Registry  *registry.Client
	// Test, unless nil, must also accept a row. Only the columns of Condition have values.
	Test func(*schema.Schema, []schema.Value) bool

	decoders map[int]*probeDecoder // by index in Versions; nil if the version cannot read the columns
}

type probeDecoder struct {
	*transform.Decoder
	table   *schema.Schema
	columns []int
	schemas *convert.Schemas
	rows    *batch.Builder
	source  ownSource
	// offsetUse is zero unless the condition reads a column that includes the generation.
	offsetUse generation.Use
}

// ownSource is the decode.SourceCheck of a probe. The events of another source table have other
// rows, even if their fields have the same names.
type ownSource struct {
	table   string
	foreign bool // of the last record
}

// Active implements decode.SourceCheck.
func (s *ownSource) Active() bool { return s.table != "" }

// Admits implements decode.SourceCheck.
func (s *ownSource) Admits(e *mirror.Event, _ *decode.Record) bool {
	s.foreign = len(e.Table) > 0 && string(e.Table) != s.table
	return !s.foreign
}

// Match evaluates the condition under the settings that rejected a record, and under those that a
// replay would use. known is false if neither can read the columns. It fails without the registry.
func (p *Probe) Match(ctx context.Context, source offsets.Source, l *DeadLetter) (matches, known bool, _ error) {
	r, err := l.record()
	if err != nil {
		return false, false, nil
	}
	then, _ := p.Versions.at(source, l.Offset)
	for _, version := range slices.Compact([]int{max(then, 0), len(p.Versions.Each) - 1}) {
		d := p.decoder(version)
		if d == nil {
			continue
		}
		if r.OffsetBase, _, err = p.Versions.offsetBase(d.offsetUse, source, l.Offset); err != nil {
			continue
		}
		fits, err := d.match(p, r)
		for err == decode.ErrWait {
			if err := awaitBriefly(ctx, d.schemas.Waiting(time.UnixMicro(l.Timestamp))); err != nil {
				return false, false, err
			}
			fits, err = d.match(p, r)
		}
		matches = matches || fits
		known = known || fits || err == nil
	}
	return matches, known, nil
}

func (p *Probe) fits(s *schema.Schema, row []schema.Value) bool {
	return p.Condition.Fits(s, row) && (p.Test == nil || p.Test(s, row))
}

func (p *Probe) decoder(version int) *probeDecoder {
	if d, tried := p.decoders[version]; tried {
		return d
	}
	if p.decoders == nil {
		p.decoders = map[int]*probeDecoder{}
	}
	p.decoders[version] = nil
	v := &p.Versions.Each[version]
	var columns []int
	for _, id := range p.Condition.Columns() {
		columns = append(columns, v.Schema.PositionOf(id))
	}
	lacks := func(path *where.Path) bool { return v.Schema.ByID(path.End()) == nil }
	if !slices.ContainsFunc(p.Condition.Paths(), lacks) {
		p.decoders[version] = newProbeDecoder(v, p.Registry, columns)
	}
	return p.decoders[version]
}

func (l *DeadLetter) record() (decode.Record, error) {
	r := decode.Record{Topic: l.Topic, Partition: l.Partition, Offset: l.Offset, Timestamp: l.Timestamp / 1000, Key: l.Key, Value: l.Value}
	headers, err := parseHeaders(l.Headers)
	for _, h := range headers {
		r.Headers = append(r.Headers, decode.Header{Key: h.Key, Value: h.Value})
	}
	return r, err
}

// newProbeDecoder returns nil if the settings cannot read the columns at these positions.
func newProbeDecoder(v *SettingsVersion, schemas *registry.Client, columns []int) *probeDecoder {
	if v.Unknown != nil || slices.Contains(columns, -1) {
		return nil
	}
	o := v.Settings.Options
	d := &probeDecoder{table: v.Schema, schemas: convert.NewSchemas(&o, schemas), columns: columns}
	use := v.Settings.OffsetUse(v.Schema)
	if slices.ContainsFunc(d.columns, func(i int) bool { return use.Includes(v.Schema.Columns[i].Name) }) {
		d.offsetUse = use
	}
	o.Schema = v.Schema
	o.Schemas = d.schemas
	o.Check = &d.source
	d.source.table = o.Source.Table
	isRead := func(i int) bool { return slices.Contains(d.columns, i) }
	var err error
	d.Decoder, err = transform.NewProbe(v.Settings.Transforms, o, isRead, convert.NewFormat)
	if err != nil {
		return nil
	}
	d.rows = batch.NewBuilder(d.Format.AsRow().Options.Schema.Columns, 1)
	return d
}

// match reports whether any row of a record matches. The error says that some row could not be read.
func (d *probeDecoder) match(p *Probe, r decode.Record) (fits bool, unread error) {
	values := make([]schema.Value, len(d.table.Columns))
	for op, err := range d.elements(&r) {
		row := d.rows.View()
		for _, i := range d.columns {
			if row.Rows > 0 && !row.Columns[i].IsKept(0) && (op != batch.Delete || slices.Contains(d.table.Key, i)) {
				values[i] = row.Columns[i].Value(0)
			} else if err == nil {
				err = decode.ErrNoRow
			}
		}
		fits = fits || (err == nil && p.fits(d.table, values))
		d.rows.Reset()
		if err != nil && unread != decode.ErrWait {
			unread = err
		}
	}
	if d.source.foreign {
		return false, nil
	}
	return fits, unread
}

// elements decodes each row of a record into d.rows.
func (d *probeDecoder) elements(r *decode.Record) iter.Seq2[batch.Op, error] {
	d.source.foreign = false
	if _, ok := d.Format.(*decode.Batches); ok {
		return d.Elements(r, d.rows)
	}
	return func(yield func(batch.Op, error) bool) { yield(d.Decode(r, d.rows)) }
}
