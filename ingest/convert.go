package ingest

// Converting a record to a row or a dead letter, according to the settings.

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/transform"
	"nyala/internal/generation"
	"nyala/internal/recordformat"
	"nyala/store/batch"
	"nyala/store/schema"
)

// converter converts records to rows according to a connector's settings, or rejects them.
// Ingestion, `nyala verify` and dead letter replay share it, so that they cannot disagree.
type converter struct {
	format       decode.Format
	transforms   *transform.Decoder // wraps format
	plain        bool               // the settings have no transforms
	record       decode.Record
	follower     *follower     // nil: schema evolution is off
	writeBounds  []*timeBounds // of the times in a row
	deleteBounds []*timeBounds // the same for a delete
	schemas      *schemaSource
	unknown      offsetSet   // records of the current source that were rejected for an unknown schema
	row          *decode.Row // the Row embedded in format

	expansion // the caller resets it for each chunk

	offsetUse  generation.Use
	offsetBase int64 // of the current records; set by useGeneration

	truncations Truncations
	source      *sourceCheck
	deletes     *repeatedDeletes // nil: no delete is skipped

	batches bool       // a record has any number of rows
	cells   bool       // it is a batch of one cell
	ops     []batch.Op // of the rows of the last converted record; read with rowOps
	rowless int        // enclosing elements without rows in the last batch that had rows or was skipped
	// rescued has the values that were rescued from those rows, if the record was not rejected.
	rescued []decode.Rescued
	// visit is called for each row that passes its checks. Only a Trial sets it.
	visit func(batch.Op)
}

// rejection explains why a record did not become a row.
type rejection struct {
	stage   string // decode or route
	code    string // a short label for metrics
	message string
	skip    bool           // the record is skipped deliberately, and is not a dead letter
	needs   *schema.Schema // the table schema that the record needs; nil if that is not the reason
	// await is set if the record cannot be decided yet. It tries once to get what is missing, and
	// its error describes what the record is waiting for. After it succeeds, the record is
	// converted again.
	await func(context.Context) error
}

// noRow is the outcome for a record that is skipped deliberately.
var noRow = rejection{stage: "decode", code: string(decode.NoRow), message: "no_row: the connector's settings skip this record", skip: true}

// Letters lists all reasons for which a record can become a dead letter.
func Letters() (list []Letter) {
	for _, r := range decode.Reasons {
		list = append(list, Letter{"decode", string(r)})
	}
	return append(list, Letter{"route", tooOld}, Letter{"route", tooFarAhead}, Letter{overflowedBefore.stage, overflowedBefore.code},
		Letter{rangeRejected.stage, rangeRejected.code}, Letter{rangeDropped.stage, rangeDropped.code})
}

// rangeRejected is the rejection of a row whose range the table does not accept.
var rangeRejected = rejection{stage: "route", code: "range_refused",
	message: "range_refused: the table has no range partition for this row"}

// recordBytesMax bounds a record, including its key and headers, and also its row, because each
// must fit in one log entry. It is not configurable: a record's outcome must not depend on the
// memory of the node that reads it.
const recordBytesMax = 32 << 20

// tooLarge rejects a record or row of n bytes.
func tooLarge(what string, n int) *rejection {
	return &rejection{stage: "decode", code: string(decode.TooLarge),
		message: fmt.Sprintf("too_large: got a %s of %d bytes, want at most %d", what, n, recordBytesMax)}
}

// kafkaBytes is the size of a record's key, value and headers.
func kafkaBytes(r *kgo.Record) int {
	n := len(r.Key) + len(r.Value)
	for i := range r.Headers {
		n += len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return n
}

func newConverter(o *Settings, s *schema.Schema) (*converter, error) {
	options := o.Options
	options.Schema = s
	options.IgnoreDroppedColumns()
	schemas := newSchemaSource(&options, nil)
	options.Schemas = schemas
	source := &sourceCheck{}
	options.Check = source
	t, err := transform.New(o.Transforms, options, newFormat)
	if err != nil {
		return nil, err
	}
	f := t.Format
	source.init(f.AsRow(), &options)
	deleteBounds, writeBounds := newTimeBounds(o, s)
	return &converter{
		format: f, transforms: t, plain: t.Plain(), row: f.AsRow(), follower: newFollower(f), schemas: schemas,
		truncations: o.Truncations, batches: o.Rows != "", source: source,
		deletes: newRepeatedDeletes(&options, s),
		cells:   recordformat.Of(o.Format).Cells, offsetUse: o.OffsetUse(s), writeBounds: writeBounds, deleteBounds: deleteBounds,
	}, nil
}

// convert appends r to rows, or returns why it cannot. In that case rows is unchanged. A batch appends
// any number of rows, so callers pass the operation to rowOps.
func (d *converter) convert(r *kgo.Record, rows *batch.Builder) (batch.Op, *rejection) {
	op, why := d.convertRecord(r, rows)
	if d.source.event != nil {
		why = d.source.finish(r, why, d.row.Options.Schema)
	}
	return op, why
}

// convertRecord is convert without the check of a change event's source.
func (d *converter) convertRecord(r *kgo.Record, rows *batch.Builder) (batch.Op, *rejection) {
	d.rescued = d.rescued[:0]
	if d.unknown.has(r.Offset) {
		return 0, &wasUnknown
	}
	size := kafkaBytes(r)
	if size > recordBytesMax {
		return 0, tooLarge("record", size)
	}
	if d.batches {
		return 0, d.declareTypes(d.convertBatch(r, rows), r)
	}

	// Measuring the rows takes a step for each column, so it is done only for a large record. A smaller
	// one cannot yield too large a row, whatever is added to it.
	large := size > recordBytesMax/64
	bytesBefore := 0
	if large {
		bytesBefore = rows.Bytes()
	}

	op, err := d.decode(r, rows)
	if err != nil {
		return 0, d.rejectionOf(err, r)
	}
	if op == batch.Truncate {
		return 0, d.truncationOutcome()
	}

	// The row is already appended, so each of these checks must remove it again.
	if op == batch.Delete && d.deletes != nil && d.deletes.repeats(r, rows) {
		rows.Truncate(rows.Rows() - 1)
		return 0, &noRow
	}
	if large && rows.Bytes()-bytesBefore > recordBytesMax {
		rowSize := rows.Bytes() - bytesBefore
		rows.Truncate(rows.Rows() - 1)
		return 0, tooLarge("row", rowSize)
	}

	// This follows the check of the size, so that no memory is reserved for a row that is rejected as
	// too large anyway.
	if d.exceeds(0, 0) {
		rows.Truncate(rows.Rows() - 1)
		d.expanded -= int64(d.row.Expanded)
		return 0, &outgrown
	}

	return op, d.declareTypes(d.checkRow(op, rows, r.Timestamp.UnixMilli()), r)
}

// checkRow removes the last row again if its time or its fields do not fit the table.
func (d *converter) checkRow(op batch.Op, rows *batch.Builder, recorded int64) *rejection {
	bounds := d.writeBounds
	if op == batch.Delete {
		bounds = d.deleteBounds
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

	earlier := len(d.rescued)
	if op != batch.Delete {
		d.rescued = d.row.AppendRescued(d.rescued)
	}
	if d.follower != nil {
		return d.follower.row(op, rows, d.rescued[earlier:])
	}
	if d.visit != nil {
		d.visit(op)
	}
	return nil
}

// decode is decode.Decode with the transforms.
func (d *converter) decode(r *kgo.Record, rows *batch.Builder) (op batch.Op, err error) {
	in := d.load(r)
	if d.plain {
		op, err = decode.Decode(d.format, in, rows)
	} else {
		op, err = d.transforms.Decode(in, rows)
	}
	d.expanded += int64(d.row.Expanded)
	d.unload()
	return op, err
}

// load sets d.record.
func (d *converter) load(r *kgo.Record) *decode.Record {
	in := &d.record
	// Assigning a literal would build it on the stack first, and copy it.
	in.Topic = r.Topic
	in.Partition = r.Partition
	in.Offset = r.Offset
	in.Timestamp = r.Timestamp.UnixMilli()
	in.Key = r.Key
	in.Value = r.Value
	in.Headers = in.Headers[:0]
	in.Element = 0
	in.OffsetBase = d.offsetBase
	for _, h := range r.Headers {
		in.Headers = append(in.Headers, decode.Header{Key: h.Key, Value: h.Value})
	}
	return in
}

// unload clears d.record, which would otherwise pin the entire fetch while the partition is idle.
func (d *converter) unload() {
	clear(d.record.Headers)
	d.record = decode.Record{Headers: d.record.Headers[:0]}
}

// scope returns the rows that the most recently converted truncation deletes.
func (d *converter) scope() batch.Scope { return d.transforms.Scope() }

// rejectionOf returns the outcome of a record for which decode.Decode produced no row.
func (d *converter) rejectionOf(err error, r *kgo.Record) *rejection {
	switch {
	case errors.Is(err, decode.ErrNoRow):
		return &noRow
	case errors.Is(err, decode.ErrWait):
		return d.schemas.waiting(r.Timestamp)
	}
	if d.follower != nil && r.Value != nil {
		if why := d.follower.rejected(err); why != nil {
			return why
		}
	}
	code := "unknown"
	if bad, ok := errors.AsType[*decode.BadRecord](err); ok {
		code = string(bad.Reason)
	}
	return &rejection{stage: "decode", code: code, message: strings.TrimPrefix(err.Error(), "decode: ")}
}
