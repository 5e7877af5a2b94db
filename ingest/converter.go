package ingest

// What the settings make of a record: a row or a dead letter.

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/transform"
	"nyala/store/batch"
	"nyala/store/schema"
)

// converter turns records into rows as a connector's settings say, or refuses them. Ingestion,
// `nyala verify` and the retry of dead letters share it, so that they cannot disagree.
type converter struct {
	format     decode.Format
	transforms *transform.Decoder // around format
	plain      bool               // the settings have no transforms
	record     decode.Record
	follower   *follower   // nil: the table does not follow its records
	timeBounds *timeBounds // nil: rows may have any time
	schemas    *schemaSource
	unknown    offsetSet   // records of the source at hand that were refused for an unknown schema
	expanded   int64       // sum of decode.Row.Expanded; whoever begins a chunk resets it
	row        *decode.Row // of format

	truncations Truncations
}

// refusal is why a record is no row.
type refusal struct {
	stage   string // decode or route
	code    string // a short word, for metrics
	message string
	skip    bool           // the record is left out on purpose, and is no dead letter
	needs   *schema.Schema // what the table must become for the record; nil: that is not the reason
	// await is not nil if the record cannot be decided yet. It tries once to get what is missing, and
	// its error says what the record waits for. After a success the record is converted again.
	await func(context.Context) error
}

// noRow is the outcome for a record that is left out on purpose.
var noRow = refusal{stage: "decode", code: string(decode.NoRow), message: "no_row: the connector's settings leave this record out", skip: true}

// Letters lists all reasons for which a record can become a dead letter.
func Letters() (list []Letter) {
	for _, r := range decode.Reasons {
		list = append(list, Letter{"decode", string(r)})
	}
	return append(list, Letter{"route", tooOld}, Letter{"route", tooFarAhead},
		Letter{rangeRefused.stage, rangeRefused.code}, Letter{rangeDropped.stage, rangeDropped.code})
}

// rangeRefused is why a row is refused whose range the table does not take.
var rangeRefused = refusal{stage: "route", code: "range_refused", message: "range_refused: the table has no place for a row of this range"}

// recordBytesMax bounds a record with its key and headers, and also its row, because an entry of
// the log holds a whole one. It is no setting: what becomes of a record must not depend on the
// memory of the node that reads it.
const recordBytesMax = 32 << 20

// tooLarge refuses a record or row of n bytes.
func tooLarge(what string, n int) *refusal {
	return &refusal{stage: "decode", code: string(decode.TooLarge), message: fmt.Sprintf("too_large: got a %s of %d bytes, want at most %d", what, n, recordBytesMax)}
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
	schemas := &schemaSource{}
	options.Schemas = schemas
	t, err := transform.New(o.Transforms, options, newFormat)
	if err != nil {
		return nil, err
	}
	f := t.Format
	return &converter{
		format: f, transforms: t, plain: t.Plain(), row: f.AsRow(), follower: newFollower(f), schemas: schemas,
		timeBounds: newTimeBounds(o, s), truncations: o.Truncations,
	}, nil
}

// convert appends r as a row to rows, or says why it is none. rows is then as it was.
func (d *converter) convert(r *kgo.Record, rows *batch.Builder) (batch.Op, *refusal) {
	if d.unknown.has(r.Offset) {
		return 0, &wasUnknown
	}
	size, before := kafkaBytes(r), 0
	if size > recordBytesMax {
		return 0, tooLarge("record", size)
	}
	// below that, the row cannot be too large, whatever is added to it
	large := size > recordBytesMax/64
	if large {
		before = rows.Bytes()
	}
	recorded := r.Timestamp.UnixMilli()
	op, err := d.decode(r, rows)
	if err == nil && op == batch.Truncate {
		if d.truncations == TruncateNever {
			return 0, &noRow
		}
		return 0, &truncation
	}
	if err == nil && large && rows.Bytes()-before > recordBytesMax {
		size = rows.Bytes() - before
		rows.Truncate(rows.Rows() - 1)
		return 0, tooLarge("row", size)
	}
	if err == nil {
		// A deletion may name any time: the row was plausible when it came, and must be deletable
		// later.
		if p := d.timeBounds; p != nil && op != batch.Delete && !p.within(&rows.Columns[p.column], recorded) {
			if why := p.check(&rows.Columns[p.column], recorded); why != nil {
				rows.Truncate(rows.Rows() - 1)
				return 0, why
			}
		}
		if d.follower != nil {
			return op, d.follower.row(op, rows)
		}
		return op, nil
	}
	return 0, d.refusalOf(err, r)
}

// decode is decode.Decode with the transforms.
func (d *converter) decode(r *kgo.Record, rows *batch.Builder) (op batch.Op, err error) {
	in := &d.record
	*in = decode.Record{
		Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp.UnixMilli(),
		Key: r.Key, Value: r.Value, Headers: in.Headers[:0],
	}
	for _, h := range r.Headers {
		in.Headers = append(in.Headers, decode.Header{Key: h.Key, Value: h.Value})
	}
	if d.plain {
		op, err = decode.Decode(d.format, in, rows)
	} else {
		op, err = d.transforms.Decode(in, rows)
	}
	d.expanded += int64(d.row.Expanded)
	clear(in.Headers) // otherwise they would keep the whole fetch while the partition is quiet
	*in = decode.Record{Headers: in.Headers[:0]}
	return op, err
}

// scope is the rows that the truncation deletes which was converted last.
func (d *converter) scope() batch.Scope { return d.transforms.Scope() }

// outgrew tells whether the rows of a chunk take much more memory than its records count for. Such a
// chunk ends early, and no other begins until it is decided.
func (d *converter) outgrew(counted int64) bool { return d.expanded > 4*counted+64<<10 }

// refusalOf is the outcome for a record that decode.Decode has made no row of.
func (d *converter) refusalOf(err error, r *kgo.Record) *refusal {
	switch {
	case errors.Is(err, decode.ErrNoRow):
		return &noRow
	case errors.Is(err, decode.ErrWait):
		return d.schemas.waiting(r.Timestamp)
	}
	if d.follower != nil && r.Value != nil {
		if why := d.follower.refused(err); why != nil {
			return why
		}
	}
	code := "unknown"
	var bad *decode.BadRecord
	if errors.As(err, &bad) {
		code = string(bad.Reason)
	}
	return &refusal{stage: "decode", code: code, message: strings.TrimPrefix(err.Error(), "decode: ")}
}
