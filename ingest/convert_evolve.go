package ingest

// Schema evolution: records that require a change to their table.

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/decode/json"
	"nyala/ingest/evolve"
	"nyala/internal/recordformat"
	"nyala/store/batch"
	"nyala/store/schema"
)

// follower compares each record of a converter with the table.
type follower struct {
	format    decode.FieldLister
	table     *evolve.Table
	enclosing []*follower // for the levels around the rows of a batch
}

// newFollower returns nil if schema evolution is off or f does not support it.
func newFollower(f decode.Format) *follower {
	o := &f.AsRow().Options
	lister, ok := f.(decode.FieldLister)
	if !ok || !o.Evolve {
		return nil
	}
	all := &follower{format: lister, table: evolve.New(o)}
	all.table.Growth = f.AsRow().Growth
	if batches, ok := f.(*decode.Batches); ok {
		for _, format := range batches.Enclosing() {
			if level := newFollower(format); level != nil {
				all.enclosing = append(all.enclosing, level)
			}
		}
	}
	return all
}

// row checks the record that became the last of rows. If the table cannot hold all of its fields,
// the row is removed again. So it is if a wider column would take one of its rescued values.
func (f *follower) row(op batch.Op, rows *batch.Builder, rescued []decode.Rescued) *rejection {
	if op == batch.Delete || op == batch.Truncate {
		return nil
	}
	next, err := f.table.Next(f.format.Fields())
	for _, level := range f.enclosing {
		if next == nil && err == nil {
			next, err = level.table.Next(level.format.Fields())
		}
	}
	for i := 0; i < len(rescued) && next == nil; i++ {
		next = f.widened(rescued[i].Column, rescued[i].Reason)
	}
	if next == nil && err == nil {
		return nil
	}
	rows.Truncate(rows.Rows() - 1)
	if err != nil {
		return unknownField(err.Error(), nil)
	}
	return needing(next)
}

// rejected checks a record whose value was rejected. It changes the table only if a wider column
// fixes the error.
func (f *follower) rejected(err error) *rejection {
	var bad *decode.BadRecord
	if !errors.As(err, &bad) {
		return nil
	}
	if next := f.widened(bad.Column, bad.Reason); next != nil { // otherwise the record's own error is reported
		return needing(next)
	}
	for _, level := range append([]*follower{f}, f.enclosing...) {
		if next := level.table.FloatTwin(level.format.Fields(), bad.Column); next != nil {
			return needing(next)
		}
	}
	if bad.Reason == decode.Inexact {
		bad.Want += "; evolve cannot add decimal places: change the column's type with nyala apply --rebuild, then replay"
	}
	return nil
}

// widened returns the schema in which a column takes the value that it has rejected, or nil.
func (f *follower) widened(column string, reason decode.Reason) *schema.Schema {
	if reason != decode.OutOfRange && reason != decode.Inexact {
		return nil
	}
	// Other levels may list the fields of an earlier record, but only the column's own can widen it.
	for _, level := range append([]*follower{f}, f.enclosing...) {
		if next, _ := level.table.Wider(level.format.Fields(), column); next != nil {
			if i := next.Position(column); i >= 0 && next.Columns[i].EvolvedIn(next.Version) {
				return next
			}
		}
	}
	return nil
}

// declareTypes corrects the columns that a record needs by its JSON Schema, and returns why, or a
// wait for that schema.
//
// The type of a new column is guessed from its first value. For example, the price 5 suggests an
// integer, which would reject 5.5 later. If the schema declares a number, the column becomes a float
// instead. No record is decided here, so it does not matter if a node cannot find the schema.
func (d *converter) declareTypes(why *rejection, r *kgo.Record) *rejection {
	if why == nil || why.needs == nil || !recordformat.Of(d.row.Options.Format).JSONSchemas {
		return why
	}

	frame, framed := decode.FrameOf(d.load(r))
	d.unload()
	if !framed {
		return why
	}
	declared, err := d.schemas.Schema(frame.ID)
	if errors.Is(err, decode.ErrWait) {
		return d.schemas.waiting(r.Timestamp)
	} else if err != nil {
		return why
	}

	options, next := d.row.Options, why.needs
	for i := range next.Columns {
		// An existing column matters too if this change adds fields inside it.
		column := &next.Columns[i]
		if column.Since != next.Version && !column.EvolvedIn(next.Version) {
			continue
		}
		path := column.Field
		if i < len(options.Schema.Columns) {
			path = decode.JoinPath(options.Path(i))
		}

		decode.EachSource(column, json.Declared(declared, options.FromRoot(path)), func(c *schema.Column, field decode.Field) {
			if c.Since != next.Version { // it may have stored values, so its type stays
				return
			}
			switch kind := c.Type.Kind; {
			case (kind == schema.Int64 || kind == schema.Decimal) && json.AllowsFractions(field):
				c.Type = schema.Type{Kind: schema.Float64}
			case (kind == schema.UUID || kind == schema.Date) && field.Type.Kind == schema.String:
				c.Type = field.Type
			case kind == schema.JSON && options.TypedNested && field.Inner != nil:
				evolve.Retype(next, c, field)
			}
		})
	}
	return why
}

// needing returns the outcome for a record that needs another schema. It becomes a dead letter only
// under a superseded settings version. Such a record was rejected for another reason when it was
// first read, such as a schema missing from the registry.
func needing(next *schema.Schema) *rejection {
	return unknownField("the record needs columns that its settings version does not have: replay it", next)
}

func unknownField(why string, needs *schema.Schema) *rejection {
	return &rejection{stage: "decode", code: string(decode.UnknownField), message: string(decode.UnknownField) + ": " + why, needs: needs}
}

// tableChange returns an outcome that waits for the next settings version.
func (o *Options) tableChange(version uint32, next *schema.Schema) *rejection {
	message := fmt.Sprintf("waits for table %s to get the columns that the record needs", o.Table)
	return &rejection{message: message, await: func(ctx context.Context) error {
		if err := o.ChangeTable(ctx, o.Name, version, next); err != nil {
			return fmt.Errorf("%s: %w", message, err)
		}
		return nil
	}}
}

// following is like Row, for a dead letter that may change the table. If dry is set, it leaves the
// table unchanged and returns what the verdict would be.
func (j *Judge) following(ctx context.Context, l *DeadLetter, dry bool) (Verdict, error) {
	v, err := j.Row(ctx, l)
	for err == nil && v.needs != nil {
		if dry {
			if err = j.use(v.needs); err == nil {
				v, err = j.convert(ctx, l)
			}
		} else if err = awaitBriefly(ctx, j.options.tableChange(j.version, v.needs)); err != nil {
			err = fmt.Errorf("ingest: %s/%d: offset %d %w", l.Topic, l.Partition, l.Offset, err)
		} else {
			v, err = j.Row(ctx, l)
		}
	}
	return v, err
}
