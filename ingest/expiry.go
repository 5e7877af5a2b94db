package ingest

// The time by which each write decides whether the row that it meets has expired.

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Expiry is the rule by which a table's rows expire, with all that holds it back at one moment. Its times
// are in microseconds.
//
// A write decides by its own time, which for a record is Kafka's timestamp. That alone would restart a row
// whose refresh is still waiting, in another partition or as a dead letter. So the time counts only as far
// as the rest of the input has been applied.
type Expiry struct {
	Column schema.ColumnID
	After  time.Duration
	Now    int64 // the cluster's time, as far as it is trusted
	// HeldSince is the time of the earliest dead letter that may refresh a row, or 0.
	HeldSince int64
	// Watermarks are those of the connectors that can refresh a row.
	Watermarks []Watermark
}

// Watermark is the time until which a connector has applied all that Kafka had.
type Watermark struct {
	Connector string
	Time      int64
	// CurrentUntil is when the next watermark is overdue, or 0 if the connector is not running. Until then,
	// a direct write takes the connector to be caught up.
	CurrentUntil int64
}

// clockAheadMax is how far a record's timestamp may be ahead of the cluster's time. Beyond it, the
// producer's clock is wrong, and says nothing about the age of a row.
const clockAheadMax = time.Minute

// heldTime returns the latest time by which any write may decide.
func (e *Expiry) heldTime() int64 {
	if e.HeldSince != 0 {
		return min(e.HeldSince, e.Now)
	}
	return e.Now
}

// directTime returns the time by which a direct write decides.
func (e *Expiry) directTime() int64 {
	at := e.heldTime()
	for _, w := range e.Watermarks {
		if w.CurrentUntil < e.Now {
			at = min(at, w.Time)
		}
	}
	return at
}

// recordTimes returns the latest times by which the records of a connector may decide. ordered is for a
// record that follows all the earlier ones of its row in its own partition.
func (e *Expiry) recordTimes(connector string) (ordered, unordered int64) {
	ordered, unordered = e.heldTime(), e.heldTime()
	for _, w := range e.Watermarks {
		unordered = min(unordered, w.Time)
		if w.Connector != connector {
			ordered = min(ordered, w.Time)
		}
	}
	return ordered, unordered
}

// boundAt returns the lowest value of the column that has not expired at a time.
func (e *Expiry) boundAt(kind schema.Kind, at int64) int64 {
	if at < recordedFirst*1000 {
		return batch.NothingExpired
	}
	return schema.TimeAs(kind, at-e.After.Microseconds())
}

// expireAt gives all rows of a sealed chunk the same time.
func (c *chunk) expireAt(e *Expiry, at int64) {
	if column := c.schema.ByID(e.Column); column != nil {
		c.expiryColumn, c.bounds = e.Column, slices.Repeat([]int64{e.boundAt(column.Type.Kind, at)}, c.view.Rows)
	}
}

// addTimes adds the times of a row of c to the next row of an entry.
func (c *chunk) addTimes(e *batch.Write, row uint32) {
	if c.expiryColumn != 0 {
		e.Expiry = batch.Expiry{Column: c.expiryColumn, Bounds: append(e.Expiry.Bounds, c.bounds[row]), Late: c.replays}
	}
	if c.unlessDeleted != nil {
		e.UnlessDeleted = append(e.UnlessDeleted, c.unlessDeleted[row])
	}
}

// expireByRecords gives each row of a sealed chunk the time of its record. If the chunk's dead letters
// cannot hold the expiry, it abandons the chunk and stops the owner.
func (w *worker) expireByRecords(c *chunk, records []*kgo.Record) {
	held, err := w.holdExpiry(c)
	if err != nil {
		c.abandoned.Store(true)
		w.stop()
		return
	}
	e, options := w.layout.Expiry, &w.converter.row.Options
	if replacesRows := options.Op == batch.Upsert && !c.keeps; e == nil || replacesRows {
		return
	}
	column := c.schema.ByID(e.Column)
	if column == nil {
		return
	}
	ordered, unordered := e.recordTimes(w.source.Connector)
	ordered, unordered = min(ordered, held), min(unordered, held)
	if o := w.session.options; len(o.Topics) != 1 {
		ordered = unordered
	} else if options.Changes || w.isOnlyPartition() {
		unordered = ordered
	}
	c.expiryColumn = e.Column
	latest := (e.Now + clockAheadMax.Microseconds()) / 1000
	for row, i := range c.records {
		r, at := records[i], int64(0)
		if recorded := r.Timestamp.UnixMilli(); recorded > 0 && recorded <= latest {
			at = min(recorded*1000, ordered)
		}
		if at > unordered && !c.isKeyedBy(r.Key, row) {
			at = unordered
		}
		c.bounds = append(c.bounds, e.boundAt(column.Type.Kind, at))
	}
}

// isOnlyPartition reports whether the owner's topic has no other partition.
func (o *owner) isOnlyPartition() bool {
	leader, _, err := o.session.client.PartitionLeader(o.topic, 1)
	return o.source.Partition == 0 && leader < 0 && err == nil
}

// isKeyedBy reports whether a record's key is the value of a column of its row's primary key. Kafka then
// has all records of that row in one partition.
func (c *chunk) isKeyedBy(key []byte, row int) bool {
	if len(key) == 0 {
		return false
	}
	text := key
	if key[0] == '{' { // an object with one field
		_, text, _ = bytes.Cut(key[:len(key)-1], []byte(":"))
	}
	if len(text) > 0 && (text[0] == '"' || text[0] == ' ') {
		text = bytes.Trim(text, `" `)
	}
	for _, position := range c.schema.Key {
		if isValueOf(&c.view.Columns[position], row, key, text) {
			return true
		}
	}
	return false
}

// isValueOf compares a value with a key's bytes, as Kafka's serializers write them, and with its text.
func isValueOf(k *batch.Column, row int, key, text []byte) bool {
	var buffer [36]byte
	if k.Type.Integral() {
		v := k.Int(row)
		if bytes.Equal(strconv.AppendInt(buffer[:0], v, 10), text) {
			return true
		}
		return (len(key) == 4 || len(key) == 8) && bytes.HasSuffix(binary.BigEndian.AppendUint64(buffer[:0], uint64(v)), key)
	}
	v := k.Value(row)
	if bytes.Equal(v.Bytes, key) || bytes.Equal(v.Bytes, text) {
		return true
	}
	return k.Type.Kind == schema.UUID && bytes.EqualFold(schema.AppendText(nil, k.Type, v), text)
}

// holdExpiry records the dead letters of a chunk in the catalog, and those of earlier overflows, so that no
// writer lets a row expire which they may refresh. It returns the time of the earliest, or the end of time.
func (w *worker) holdExpiry(c *chunk) (held int64, _ error) {
	c.overflows = w.overflows.Load()
	since := w.letters.earliest
	if overflowed := w.unheldOverflow.Swap(0); overflowed != 0 && (since == 0 || overflowed < since) {
		since = overflowed
	}
	o, e := w.session.options, w.layout.Expiry
	if since == 0 || e == nil || !slices.ContainsFunc(e.Watermarks, func(m Watermark) bool { return m.Connector == o.Name }) {
		return math.MaxInt64, nil
	}
	held = min(since, e.Now)
	if o.HoldExpiry == nil {
		return held, nil
	}
	hold := func(ctx context.Context) error {
		if err := o.HoldExpiry(ctx, held); err != nil {
			return fmt.Errorf("cannot hold the expiry of table %s for a dead letter: %w", o.Table, err)
		}
		return nil
	}
	return held, w.await(&rejection{await: hold}, c.first)
}

// recordedMicros returns a record's timestamp, or the end of time if it has no usable one.
func recordedMicros(r *kgo.Record) int64 {
	if at := r.Timestamp.UnixMilli(); at >= recordedFirst && at <= recordedLast {
		return at * 1000
	}
	return math.MaxInt64
}
