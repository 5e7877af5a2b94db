package infer

// Guesses the primary key. Records replace each other only where the topic says that they do: that
// a field differs in a thousand records says nothing of the next.

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"nyala/configs"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/decode/debezium"
	"nyala/store/batch"
	"nyala/store/schema"
)

func (in *inference) guessKey(ctx context.Context, d *draft) error {
	keys := keysOf(in.Records)
	keyShape, err := in.keyShape(ctx, d, keys)
	if err != nil {
		return err
	}
	var origin []*column
	routed := isRouted(keys, keyShape)
	if in.hasEvents(d) {
		if origin, err = in.addOrigin(ctx, d, routed); err != nil {
			return err
		}
	}
	plain, err := in.try(ctx, d, in.Records, nil)
	if err != nil {
		return err
	}
	in.taken = plain.Records
	var fields []*column
	if origin != nil { // these columns stand for the field that routing has added
		keyShape.fields = slices.DeleteFunc(keyShape.fields, func(f decode.Field) bool { return f.Name == debezium.RoutedField })
	}
	if origin != nil || !routed {
		if fields, err = in.keyFields(ctx, *d, keys, keyShape); err != nil {
			return err
		}
	}
	why := in.whyChanges(d)
	keyless := slices.ContainsFunc(plain.Records, func(i int) bool { return len(in.Records[i].Key) == 0 })
	if why == "" || keyless || len(keys) == 0 && fields == nil && !in.Compacted {
		if in.hasEvents(d) {
			return in.keepHistory(ctx, d)
		}
		in.keepAll(d, plain, fields)
		return nil
	}
	d.key, d.changes = fields, true
	d.keyWhy = why + ", so a record replaces the row of its key.\nThese columns are the records' key."
	if fields == nil {
		d.key = []*column{d.added(configs.AddKey, textOrBinary(keys))}
		d.keyWhy = why + ", so a record replaces the row of its key.\nNo fields of the values are known to equal that key."
	}
	if origin != nil {
		d.key = slices.Concat(d.key, origin)
		d.keyWhy += "\nThe source table is part of the key, so that the rows of different tables stay apart."
	}
	return nil
}

// whyChanges says how the topic shows that the last record of a key counts; "" if it does not.
func (in *inference) whyChanges(d *draft) string {
	switch {
	case in.Compacted:
		return "The topic is compacted"
	case slices.ContainsFunc(in.Records, func(r decode.Record) bool { return r.Value == nil && r.Key != nil }):
		return "The topic has tombstones"
	case in.hasEvents(d):
		return "These are Debezium's changes"
	}
	return ""
}

// keysOf makes records whose values are the keys.
func keysOf(records []decode.Record) (keys []decode.Record) {
	for _, r := range records {
		if r.Key == nil {
			continue
		}
		id := r.Header("__key_schema_id")
		if r.Value, r.Headers = r.Key, nil; id != nil {
			r.Headers = []decode.Header{{Key: "__value_schema_id", Value: id}}
		}
		keys = append(keys, r)
	}
	return keys
}

// keyShape is the shape of the keys. It is empty if that is unknown.
func (in *inference) keyShape(ctx context.Context, d *draft, keys []decode.Record) (*shape, error) {
	if len(keys) == 0 && len(in.Records) > 0 || d.format == configs.FormatRaw {
		return &shape{}, nil
	}
	s, err := in.shapeOf(ctx, keys, "-key")
	if errors.Is(err, errNothing) || errors.Is(err, errNoRegistry) || errors.Is(err, errUnreadable) {
		return &shape{}, nil // a number in binary begins as the id of a schema does
	}
	return s, err
}

// keyFields finds the columns that have the whole key in every record; nil if none do.
func (in *inference) keyFields(ctx context.Context, d draft, keys []decode.Record, s *shape) ([]*column, error) {
	if d.format == configs.FormatRaw {
		return nil, nil
	}
	var candidates [][]*column
	if s.format != configs.FormatRaw && len(s.fields) > 0 {
		candidates = append(candidates, d.columnsOf(s.fields))
	} else if len(keys) > 0 {
		for _, c := range d.columns {
			if c.path == "" {
				candidates = append(candidates, []*column{c})
			}
		}
	}
	d.changes = true
	for _, d.key = range candidates {
		if d.key == nil || slices.ContainsFunc(d.key, func(c *column) bool { return !c.keepsApart() }) {
			continue
		}
		if same, err := in.isKey(ctx, &d); err != nil || same {
			return d.key, err
		}
	}
	return nil, nil
}

// keepsApart tells whether a column can be in a key, and gives different values different keys.
func (c *column) keepsApart() bool { return c.kind.Keyable() && c.unit != configs.Nanoseconds }

// columnsOf are the columns of these fields; nil if one has none.
func (d *draft) columnsOf(fields []decode.Field) (columns []*column) {
	for _, f := range fields {
		i := slices.IndexFunc(d.columns, func(c *column) bool { return c.field == f.Name })
		if i < 0 {
			return nil
		}
		columns = append(columns, d.columns[i])
	}
	return columns
}

// isKey tells whether the tombstone of each record would delete that record's row, and no other.
func (in *inference) isKey(ctx context.Context, d *draft) (bool, error) {
	var pairs []decode.Record
	for _, i := range in.taken {
		tombstone := in.Records[i]
		tombstone.Value = nil
		pairs = append(pairs, in.Records[i], tombstone)
	}
	t, err := in.try(ctx, d, pairs, nil)
	if err != nil || t.Rows.Rows != len(pairs) {
		return false, err
	}
	written := map[string]string{} // the record's key, by the row's
	for row := 0; row < len(pairs); row += 2 {
		key, own := d.keyAt(&t.Rows, row, d.key), string(pairs[row].Key)
		other, seen := written[key]
		// Debezium writes one key in several ways: its schema is a part of it.
		if key != d.keyAt(&t.Rows, row+1, d.key) || seen && other != own && !isDebezium(d.format) {
			return false, nil
		}
		written[key] = own
	}
	return true, nil
}

// keyAt is a row's values in some columns, as an encoded key.
func (d *draft) keyAt(rows *batch.Batch, row int, columns []*column) string {
	var key []byte
	for _, c := range columns {
		key = schema.AppendKeyValue(key, c.kind, rows.Columns[slices.Index(d.columns, c)].Value(row))
	}
	return string(key)
}

var idName = regexp.MustCompile(`(?i:(^|_)(id|uuid|key))$|[a-z](Id|ID)$`)

// keepAll makes each record a row, and names a key by which they might replace each other.
func (in *inference) keepAll(d *draft, plain *ingest.Trial, keyFields []*column) {
	in.guessRanges(d, plain)
	d.keyWhy = "Partition and offset make each record a row: nothing shows by which key records replace each other."
	const advice = "\nTo keep one row for each, make that the primary key and the hash, not nullable, and leave out the range."
	if keyFields != nil {
		d.keyWhy += fmt.Sprintf("\nThe records' key is %s.", listOf(keyFields)) + advice
		return
	}
	for i, c := range d.columns {
		if !idName.MatchString(c.name) || !c.keepsApart() || plain.Rows.Columns[i].Nulls > 0 {
			continue
		}
		values := map[string]bool{}
		for row := range plain.Rows.Rows {
			values[d.keyAt(&plain.Rows, row, d.columns[i:i+1])] = true
		}
		if len(values) == plain.Rows.Rows && len(values) > 1 {
			d.keyWhy += fmt.Sprintf("\nAll %d records differ in %s.", len(values), c.name) + advice
			return
		}
	}
}
