package infer

// The primary key that the user has named, because a sample cannot show that records replace each other.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest/decode"
	"nyala/store/schema"
)

// ErrKey is returned by Propose for a key that does not fit the topic.
var ErrKey = errors.New("the key does not fit")

// errOwnKey rejects a key for change events, whose deletes have only the key of their source.
var errOwnKey = fmt.Errorf("%w: these are change events, whose source defines the key", ErrKey)

// useGivenKey makes a record replace the row with the same values in the named columns.
func (in *inference) useGivenKey(ctx context.Context, d *draft) (err error) {
	if d.events {
		return errOwnKey
	}
	if in.plain, err = in.try(ctx, d, in.Records, nil); err != nil {
		return err
	}
	d.key = nil
	for _, name := range in.key {
		c, err := in.keyColumn(d, name)
		if err != nil {
			return err
		}
		d.key = append(d.key, c)
	}
	d.keyWhy = "A record replaces the row that has the same values in these columns."

	// A tombstone has only the record's key, so it can delete a row only if that is the same key.
	if in.Compacted || in.hasTombstones() {
		deleting := d.clone()
		deleting.changes = true
		if d.changes, err = in.isKey(ctx, deleting); err != nil {
			return err
		}
		if !d.changes {
			d.warnf("the records' keys do not fill %s, so a tombstone becomes a dead letter, and deletes no row", listOf(d.key))
		}
	}
	return in.warnOfSpreadKeys(ctx, d)
}

// keyColumn finds a column by its name or by its field's path, and gives it a type for a key.
func (in *inference) keyColumn(d *draft, name string) (*column, error) {
	var names []string
	var c *column
	for _, own := range d.columns {
		names = append(names, own.Name)
		if own.Name == name || (c == nil && own.Field == name) {
			c = own
		}
	}
	isRecordKey := func(c *column) bool { return c.add == string(configs.AddKey) }
	if keys := keysOf(in.Records); keys != nil && !slices.ContainsFunc(d.key, isRecordKey) {
		names = append(names, recordKeyColumn)
		if c == nil && name == recordKeyColumn {
			c = d.rawKey(keys)
		}
	}
	if c == nil {
		return nil, fmt.Errorf("%w: there is no column %q, want one of %s", ErrKey, name, strings.Join(names, ", "))
	}

	if c.isMeasurement {
		c.Type, c.why = schema.Type{Kind: schema.Int64}, ""
	}
	if slices.Contains(d.key, c) {
		return nil, fmt.Errorf("%w: it has column %s twice", ErrKey, c.Name)
	} else if !c.Type.Keyable() {
		return nil, fmt.Errorf("%w: column %s is of type %s, which a primary key cannot have", ErrKey, c.Name, c.TypeText())
	}
	return c, nil
}

// recordKeyColumn is the name that draft.rawKey gives its column.
const recordKeyColumn = "kafka_key"

func (in *inference) hasTombstones() bool {
	return slices.ContainsFunc(in.Records, func(r decode.Record) bool { return r.Value == nil && r.Key != nil })
}

// warnOfSpreadKeys warns if a key is in several partitions, between which Kafka keeps no order.
func (in *inference) warnOfSpreadKeys(ctx context.Context, d *draft) error {
	t, err := in.try(ctx, d, in.Records, nil)
	if err != nil {
		return err
	}
	partitions := map[string]int32{}
	for row, record := range t.Records {
		key, partition := d.keyAt(&t.Rows, row), in.Records[record].Partition
		if other, seen := partitions[key]; seen && other != partition {
			d.warnf("records with the same %s are in several partitions, so an older one can replace a newer one: "+
				"set a version_column, or let the producer use that as the record's key", listOf(d.key))
			break
		}
		partitions[key] = partition
	}
	return nil
}
