package transform

// Change events of several source tables in one topic: those that the condition excludes, and the
// rows that truncating one table deletes.

import (
	"slices"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/where"
)

// gate skips the records of source tables that can never match the condition. Otherwise they would
// delete other tables' rows that have the same key.
//
// It reads only the columns that name the source table, because another table's rows and keys need
// not fit this one. They are its probe's primary key, so a delete must have them.
type gate struct {
	condition *where.Condition
	table     *schema.Schema
	columns   []int          // indexes in the table, in the probe's order
	values    []schema.Value // by index in the table
	probe     decode.Format
	rows      *batch.Builder // the probe's output
}

// newGate returns nil if the condition uses none of the columns in origin.
func newGate(f *filter, origin []int, o decode.Options, newFormat func(decode.Options) (decode.Format, error)) (g *gate, err error) {
	g = &gate{condition: f.condition, table: o.Schema, values: make([]schema.Value, len(o.Schema.Columns))}
	narrow := &schema.Schema{}
	fields := map[string]string{}
	add := map[string]string{}
	for _, column := range origin {
		if !slices.Contains(f.columns, column) {
			continue
		}
		c := o.Schema.Columns[column]
		c.Nullable = true
		narrow.Key = append(narrow.Key, len(g.columns))
		narrow.Columns = append(narrow.Columns, c)
		g.columns = append(g.columns, column)
		if from, ok := o.Add[c.Name]; ok {
			add[c.Name] = from
		} else if path, ok := o.Fields[c.Name]; ok {
			fields[c.Name] = path
		}
	}
	if len(g.columns) == 0 || !o.Changes {
		return nil, nil
	}
	o.Schema = narrow
	o.Fields = fields
	o.Add = add
	o.Times = nil
	o.Unread = nil
	o.RefuseUnknownFields = false
	o.Evolve = false
	o.Rescue = ""
	o.OriginOnly = true
	g.rows = batch.NewBuilder(narrow.Columns, 1)
	g.probe, err = newFormat(o)
	return g, err
}

// check returns decode.ErrNoRow for a record of another source table, or the error that prevents
// deciding.
func (g *gate) check(r *decode.Record) error {
	if r.Element > 0 {
		return nil // all rows of a record have the same source table
	}

	if batches, ok := g.probe.(*decode.Batches); ok {
		defer batches.Release()
	}
	g.rows.Reset()
	op, err := decode.Decode(g.probe, r, g.rows)
	if err != nil {
		return err
	}

	// A truncation has no row, so its values are in the event.
	for i, column := range g.columns {
		if op == batch.Truncate {
			g.values[column] = g.probe.AsRow().Event.Truncated[i]
		} else {
			g.values[column], _ = last(&g.rows.Columns[i])
			if op == batch.Delete && g.values[column].Null {
				return &decode.BadRecord{
					Reason: decode.BadKey, Column: g.table.Columns[column].Name, Got: "a delete that does not name its source table",
					Want: "the value, because where tests it",
				}
			}
		}
	}

	// Only the origin is known here, so a record is skipped only if no values of the other columns
	// could make it match.
	known := func(column int) bool {
		return slices.Contains(g.columns, column) && (op != batch.Truncate || !g.values[column].Null)
	}
	if !g.condition.MayFit(g.table, g.values, known) {
		return decode.ErrNoRow
	}
	return nil
}

// Scope returns the rows that the last decoded truncation deletes.
//
// The topic limits the scope only if it is in the primary key. Elsewhere it is informational, and
// the rows from an earlier topic of the same source must be deleted too.
func (d *Decoder) Scope() batch.Scope {
	row := d.Format.AsRow()
	var columns []schema.Column
	var values []schema.Value
	for i, column := range row.Event.Origin {
		c := row.Options.Schema.Columns[column]
		v := row.Event.Truncated[i]
		if v.Null || (row.Options.Add[c.Name] == "topic" && !slices.Contains(row.Options.Schema.Key, column)) {
			continue
		}
		if how := d.hasher.hidingOf(column); how != nil && how.mac != nil {
			v.Bytes = slices.Clone(d.hasher.hide(how, batch.Truncate, v).Bytes)
		}
		columns, values = append(columns, c), append(values, v)
	}
	return batch.NewScope(columns, values)
}
