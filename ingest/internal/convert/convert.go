package convert

// The steps from a record to its row.

import (
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/registry"
	"nyala/ingest/transform"
	"nyala/internal/recordformat"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Settings determine a record's outcome: whether it becomes a row, and which one.
type Settings struct {
	decode.Options   // except Schema, Schemas and Check, which New sets
	Transforms       transform.Options
	Bounds           []Bounds // a row is checked against them in this order
	SkipsTruncations bool
	SourcesUnchecked bool // as in ingest.Settings
}

// Converter converts records to the rows of one schema, or rejects them. It is not safe for concurrent
// use.
type Converter struct {
	format     decode.Format
	transforms *transform.Decoder // wraps format
	plain      bool               // the settings have no transforms
	row        *decode.Row        // the Row embedded in format
	schemas    *Schemas
	batches    bool // a record has any number of rows
	cells      bool // it is a batch of one cell

	// These check a record that was decoded.
	source           *sourceCheck
	deletes          *repeatedDeletes // nil: no delete is skipped
	writeBounds      []*timeBounds    // of the times in a row
	deleteBounds     []*timeBounds    // the same for a delete
	follower         *follower        // nil: schema evolution is off
	skipsTruncations bool

	offsetBase int64          // set by SetOffsetBase
	visit      func(batch.Op) // set by Try; it is called for each row that passes its checks
	expansion                 // reset by LimitExpansion

	// These describe the record that is being converted, or else the last one.
	record  decode.Record
	ops     []batch.Op
	rowless int
	rescued []decode.Rescued
}

// New returns a converter, or an error if the settings cannot produce rows of the table. client is nil
// if no schema registry is configured. Without mirrors, the converter keeps its own history of the
// sources of change events.
func New(settings *Settings, table *schema.Schema, client *registry.Client, mirrors Mirrors) (*Converter, error) {
	// The format calls back for a writer's schema, and for the check of a change event.
	options := settings.Options
	options.Schema = table
	options.IgnoreDroppedColumns()
	schemas := NewSchemas(&options, client)
	options.Schemas = schemas
	source := &sourceCheck{mirrors: mirrors, enforces: !settings.SourcesUnchecked}
	options.Check = source

	transforms, err := transform.New(settings.Transforms, options, NewFormat)
	if err != nil {
		return nil, err
	}

	// The check needs the columns that the transforms test, so it is completed only after them.
	format := transforms.Format
	source.init(format.AsRow(), &options)

	deleteBounds, writeBounds := newTimeBounds(settings, table)
	return &Converter{
		format: format, transforms: transforms, plain: transforms.Plain(), row: format.AsRow(), schemas: schemas,
		batches: settings.Rows != "", cells: recordformat.Of(settings.Format).Cells,
		source: source, deletes: newRepeatedDeletes(&options, table), writeBounds: writeBounds, deleteBounds: deleteBounds,
		follower: newFollower(format), skipsTruncations: settings.SkipsTruncations,
	}, nil
}

// Options returns the options with which the records are decoded. The caller must not change them.
func (c *Converter) Options() *decode.Options { return &c.row.Options }

// SetOffsetBase sets decode.Record.OffsetBase for the following records.
func (c *Converter) SetOffsetBase(base int64) { c.offsetBase = base }

// RecordBytesMax bounds a record, including its key and headers, and also its row, because each
// must fit in one log entry. It is not configurable: a record's outcome must not depend on the
// memory of the node that reads it.
const RecordBytesMax = 32 << 20

// KafkaBytes is the size of a record's key, value and headers.
func KafkaBytes(r *kgo.Record) int {
	n := len(r.Key) + len(r.Value)
	for i := range r.Headers {
		n += len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return n
}

// Convert appends r to rows, or returns why it cannot. In that case rows is unchanged. A batch appends
// any number of rows, so callers pass the operation to RowOps.
func (c *Converter) Convert(r *kgo.Record, rows *batch.Builder) (batch.Op, *Rejection) {
	op, why := c.convertRecord(r, rows)
	if c.source.event != nil {
		why = c.source.finish(r, why, c.row.Options.Schema)
	}
	return op, why
}

// ConvertFormer appends the delete of the former key if r changes its primary key, and reports
// whether it did. why is the result of Convert for r. The old row is deleted even if the new one is
// skipped.
func (c *Converter) ConvertFormer(r *kgo.Record, why *Rejection, rows *batch.Builder) bool {
	if !c.row.Event.Moved || (why != nil && why != &noRow) {
		return false
	}
	c.row.Event.Former = true
	_, err := c.decode(r, rows)
	c.row.Event.Former = false
	return err == nil
}

// convertRecord is Convert without the check of a change event's source.
func (c *Converter) convertRecord(r *kgo.Record, rows *batch.Builder) (batch.Op, *Rejection) {
	c.rescued = c.rescued[:0]
	size := KafkaBytes(r)
	if size > RecordBytesMax {
		return 0, tooLarge("record", size)
	}
	if c.batches {
		return 0, c.declareTypes(c.convertBatch(r, rows), r)
	}

	// Measuring the rows takes a step for each column, so it is done only for a large record. A smaller
	// one cannot yield too large a row, whatever is added to it.
	large := size > RecordBytesMax/64
	bytesBefore := 0
	if large {
		bytesBefore = rows.Bytes()
	}

	op, err := c.decode(r, rows)
	if err != nil {
		return 0, c.rejectionOf(err, r)
	}
	if op == batch.Truncate {
		return 0, c.truncationOutcome()
	}

	// The row is already appended, so each of these checks must remove it again.
	if op == batch.Delete && c.deletes != nil && c.deletes.repeats(r, rows) {
		rows.Truncate(rows.Rows() - 1)
		return 0, &noRow
	}
	if large && rows.Bytes()-bytesBefore > RecordBytesMax {
		rowSize := rows.Bytes() - bytesBefore
		rows.Truncate(rows.Rows() - 1)
		return 0, tooLarge("row", rowSize)
	}

	// This follows the check of the size, so that no memory is reserved for a row that is rejected as
	// too large anyway.
	if c.exceeds(0, 0) {
		rows.Truncate(rows.Rows() - 1)
		c.expanded -= int64(c.row.Expanded)
		return 0, &Outgrown
	}

	return op, c.declareTypes(c.checkRow(op, rows, r.Timestamp.UnixMilli()), r)
}

// checkRow removes the last row again if its time or its fields do not fit the table.
func (c *Converter) checkRow(op batch.Op, rows *batch.Builder, recorded int64) *Rejection {
	bounds := c.writeBounds
	if op == batch.Delete {
		bounds = c.deleteBounds
	}
	for _, p := range bounds {
		times := &rows.Columns[p.Position]
		if p.lacksTime(times) || p.within(times, recorded) {
			continue
		}
		if why := p.check(times, recorded); why != nil {
			rows.Truncate(rows.Rows() - 1)
			return why
		}
	}

	earlier := len(c.rescued)
	if op != batch.Delete {
		c.rescued = c.row.AppendRescued(c.rescued)
	}
	if c.follower != nil {
		return c.follower.row(op, rows, c.rescued[earlier:])
	}
	if c.visit != nil {
		c.visit(op)
	}
	return nil
}

// decode is decode.Decode with the transforms.
func (c *Converter) decode(r *kgo.Record, rows *batch.Builder) (op batch.Op, err error) {
	in := c.load(r)
	if c.plain {
		op, err = decode.Decode(c.format, in, rows)
	} else {
		op, err = c.transforms.Decode(in, rows)
	}
	c.expanded += int64(c.row.Expanded)
	c.unload()
	return op, err
}

// load sets c.record.
func (c *Converter) load(r *kgo.Record) *decode.Record {
	in := &c.record
	// Assigning a literal would build it on the stack first, and copy it.
	in.Topic = r.Topic
	in.Partition = r.Partition
	in.Offset = r.Offset
	in.Timestamp = r.Timestamp.UnixMilli()
	in.Key = r.Key
	in.Value = r.Value
	in.Headers = in.Headers[:0]
	in.Element = 0
	in.OffsetBase = c.offsetBase
	for _, h := range r.Headers {
		in.Headers = append(in.Headers, decode.Header{Key: h.Key, Value: h.Value})
	}
	return in
}

// unload clears c.record, which would otherwise pin the entire fetch while the partition is idle.
func (c *Converter) unload() {
	clear(c.record.Headers)
	c.record = decode.Record{Headers: c.record.Headers[:0]}
}
