package transform

// The transform settings, and the sequence of steps.

import (
	"fmt"
	"maps"
	"slices"

	"nyala/ingest/decode"
	"nyala/ingest/decode/cloudevents"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Options are the transforms of a connector. The dropped fields are in decode.Options, because
// formats must know them.
type Options struct {
	CloudEvents bool
	Where       string   // a condition in the syntax of package where; empty matches all rows
	Hash        []string // columns
	Secret      Secret   // the HMAC key
	TableHashes []TableHash
}

// Secret is a string that is never printed.
type Secret string

// Format prints *** for every verb.
func (Secret) Format(f fmt.State, _ rune) { fmt.Fprint(f, "***") }

// Decoder decodes records and transforms their rows.
type Decoder struct {
	Format  decode.Format
	events  *cloudevents.Opener // nil: records are not CloudEvents
	remover *remover            // nil: no json column holds a dropped field
	gate    *gate               // nil: the condition excludes no source table
	filter  *filter             // nil: all rows match
	counter *counter            // nil: no column has merge: count
	hasher  *hasher             // nil: no column is hashed
	common  *common             // nil: records are not batches, or rows are not transformed
}

// New creates a decoder. newFormat creates the format that the options select.
func New(t Options, o decode.Options, newFormat func(decode.Options) (decode.Format, error)) (d *Decoder, err error) {
	d = &Decoder{}

	// The transforms adjust the options, which a format copies. So their order matters: the hidden
	// fields are set before any format is created, and the format of the rows follows the filter.
	o.Unread = droppedColumns(&o)
	o.CloudEvents = t.CloudEvents
	if d.hasher, err = newHasher(t, &o); err != nil {
		return nil, err
	}
	if err := checkPromoted(&o, d.hasher); err != nil {
		return nil, err
	}

	if t.Where != "" {
		unchecked := o // the format of the rows has checked each record that the filter's probe reads
		unchecked.Check = nil
		if d.filter, err = newFilter(t.Where, unchecked, newFormat); err != nil {
			return nil, err
		}
		o.Tested = d.filter.columns

		// A field that only the filter tests has no column, but is not unknown.
		if d.filter.fields != nil && o.RefuseUnknownFields {
			for _, path := range d.filter.fields.paths {
				ignoreField(&o, path)
			}
		}
	}

	if d.counter, err = newCounter(&o, newFormat); err != nil {
		return nil, err
	}
	if d.Format, err = newFormat(o); err != nil {
		return nil, err
	}
	if t.CloudEvents {
		d.events = cloudevents.New(&o)
	}
	d.remover = newRemover(&o)

	// Only the format knows which columns name the source table.
	if d.filter != nil {
		if d.gate, err = newGate(d.filter, d.Format.AsRow().Event.Origin, o, newFormat); err != nil {
			return nil, err
		}
	}

	if batches, ok := d.Format.(*decode.Batches); ok && (d.remover != nil || d.filter != nil || d.hasher != nil) {
		d.common = &common{columns: batches.Common(), values: map[int]commonValue{}}
	}
	return d, nil
}

// NewProbe creates a decoder that reads only some columns, and filters no record.
func NewProbe(t Options, o decode.Options, reads func(column int) bool,
	newFormat func(decode.Options) (decode.Format, error)) (d *Decoder, err error) {
	d = &Decoder{}
	o.Unread = droppedColumns(&o)
	o.CloudEvents = t.CloudEvents
	if t.CloudEvents {
		d.events = cloudevents.New(&o)
	}
	if d.Format, err = probeOf(o, reads, newFormat); err == nil {
		d.hasher, err = newHasher(t, &o)
	}
	if d.hasher != nil { // a condition must still find what only the record has
		d.hasher.columns = slices.DeleteFunc(d.hasher.columns, func(how hiding) bool { return how.mac == nil })
	}
	return d, err
}

// Plain reports whether Decode is equivalent to decode.Decode with the Format.
func (d *Decoder) Plain() bool { return *d == Decoder{Format: d.Format} }

// Decode is decode.Decode with the transforms.
func (d *Decoder) Decode(r *decode.Record, rows *batch.Builder) (op batch.Op, err error) {
	d.Format.AsRow().Event.Moved = false // the format may not see this record
	if d.events != nil {
		defer d.events.Release()
		if r, err = d.events.Open(r, d.Format.AsRow().Options.Changes); err != nil {
			return 0, err
		}
	}
	return d.decodeOpened(r, rows)
}

// decodeOpened is Decode for a record that is not a structured CloudEvent.
func (d *Decoder) decodeOpened(r *decode.Record, rows *batch.Builder) (op batch.Op, err error) {
	if d.gate != nil {
		if err := d.gate.check(r); err != nil {
			return 0, err
		}
	}
	op, err = d.decode(d.Format, r, rows)
	switch _, bad := err.(*decode.BadRecord); {
	case op == batch.Truncate:
		return op, err
	case d.filter == nil:
	case err == nil:
		op, err = d.filter.apply(op, r, rows, d.common)
	case bad:
		op, err = d.filterBadRecord(r, rows, err)
	}
	if err == nil && d.filter != nil {
		d.Format.AsRow().RoundTested(rows)
	}
	if err == nil && d.counter != nil {
		err = d.counter.apply(r, rows, d.Format.AsRow().Absences())
	}
	if err == nil && d.hasher != nil {
		d.hasher.apply(op, rows, d.common)
	}
	if err == nil && d.common != nil {
		d.common.fill(rows)
	}
	return op, err
}

func (d *Decoder) decode(f decode.Format, r *decode.Record, rows *batch.Builder) (batch.Op, error) {
	op, err := decode.Decode(f, r, rows)
	if d.common != nil && f == d.Format {
		maps.DeleteFunc(d.common.values, func(column int, _ commonValue) bool { return !f.(*decode.Batches).Deferred(column) })
		if err == nil && op != batch.Truncate {
			d.noteCommon(rows)
		}
	}
	if err == nil && op != batch.Truncate && d.remover != nil {
		d.remover.apply(rows)
	}
	return op, err
}

// filterBadRecord decodes a bad record again, for the condition only. It stays bad unless it
// certainly does not match.
func (d *Decoder) filterBadRecord(r *decode.Record, rows *batch.Builder, bad error) (batch.Op, error) {
	above := rows.Rows()
	op, err := d.decode(d.filter.probe, r, rows)
	if err == decode.ErrWait {
		return 0, err
	}
	// The verdict on one row cannot stand for all rows of a record that only the probe can split.
	probe, splits := d.filter.probe.(*decode.Batches)
	if err == nil && op != batch.Delete && op != batch.Truncate && !(splits && probe.Len() > max(d.Len(), 1)) {
		if op, err = d.filter.apply(op, r, rows, d.common); err == decode.ErrNoRow || op == batch.Delete {
			return op, err
		}
	}
	rows.Truncate(above)
	return 0, bad
}

// last returns a column's value in its last row. kept is true if the record has none, so that the
// column keeps the table's value.
func last(k *batch.ColumnBuilder) (v schema.Value, kept bool) {
	c := k.View()
	return c.Value(c.Rows - 1), c.IsKept(c.Rows - 1)
}

// replace overwrites a column's value in its last row.
func replace(k *batch.ColumnBuilder, v schema.Value) {
	k.Truncate(k.Rows() - 1)
	k.AppendValue(v)
}
