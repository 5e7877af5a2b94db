package decode

// Applies a column's round and from. Connectors, direct writes, loads, replays and rebuilds all pass
// here, so that a column has the same value whichever way its row came.

import (
	"fmt"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// initColumnRules must run after the row's times are compiled.
func (row *Row) initColumnRules() (err error) {
	o := &row.Options
	row.rounded, row.roundedLater = nil, nil
	for i := range o.Schema.Columns {
		switch {
		case o.Unread[i], !o.Schema.Columns[i].Round.IsSet():
		case slices.Contains(o.Tested, i):
			row.roundedLater = append(row.roundedLater, i)
		default:
			row.rounded = append(row.rounded, i)
		}
	}
	row.firstTimes = firstTimesOf(o)
	row.promoter, err = newPromoter(o)
	return err
}

// firstTimesOf returns the timestamp columns by which a merge chooses first values, each once.
func firstTimesOf(o *Options) (positions []int) {
	for position, c := range o.Schema.Columns {
		if o.Op != batch.Merge || o.Unread[position] || c.By == "" || c.Merge != schema.MergeFirst {
			continue
		}
		by := o.Schema.Position(c.By)
		isReadTime := by >= 0 && !o.Unread[by] && o.Schema.Columns[by].Type.Kind == schema.Timestamp
		if isReadTime && !slices.Contains(positions, by) {
			positions = append(positions, by)
		}
	}
	return positions
}

// checkFirstTimes rejects what producers send for a time that was never set: 0, or the year 1 of Go and .NET.
// It would win against every real event.
func (row *Row) checkFirstTimes() Reason {
	for _, column := range row.firstTimes {
		if k := &row.Columns[column]; !k.LastIsNull() && (k.LastInt64() == 0 || k.LastInt64() == timeMin) {
			row.Fault.Got = "an unset time"
			return row.Stop(OutOfRange, column, 0, "the time of the event or null, because the earliest time decides the first value")
		}
	}
	return ""
}

// ApplyColumnRules is for a caller that has appended a complete row to Columns without Decode. It fills
// the promoted columns, whatever they have, and rounds the times. After an error, the row is incomplete.
func (row *Row) ApplyColumnRules() error {
	row.ClearFault()
	if row.applyColumnRules(false) == "" {
		return nil
	}
	return fmt.Errorf("column %s: got %s, want %s", row.Options.Schema.Columns[row.Fault.Column].Name, row.Fault.Got, row.Fault.Want)
}

// applyColumnRules changes the last row, which is complete.
func (row *Row) applyColumnRules(deletion bool) Reason {
	if row.promoter != nil && !deletion {
		if reason := row.promote(); reason != "" {
			return reason
		}
	}
	for _, column := range row.rounded {
		row.round(column)
	}
	return ""
}

// RoundTested rounds the columns of Options.Tested in the last of rows. Decode leaves them as they are, so
// that a filter sees a record's own time.
func (row *Row) RoundTested(rows *batch.Builder) {
	row.Columns = rows.Columns
	for _, column := range row.roundedLater {
		row.round(column)
	}
	row.Columns = nil
}

// round rounds the last value of a column, if that has round.
func (row *Row) round(column int) {
	k := &row.Columns[column]
	r := row.times[column].rounder
	if r == nil || k.LastIsNull() || k.KeepsLast() {
		return
	}
	var given, rounded int64
	if k.Type.Kind == schema.Date {
		given = int64(k.LastInt32())
		rounded = r.Date(given)
	} else {
		given = k.LastInt64()
		rounded = max(r.Time(given), timeMin)
	}
	if row.Options.NotesRounding && rounded != given {
		row.noteRounded(column)
	}
	k.Truncate(k.Rows() - 1)
	k.AppendInt(rounded)
}

func (row *Row) noteRounded(column int) {
	if s := row.Options.Schema; slices.Contains(s.Key, column) {
		row.RoundedKey = &s.Columns[column]
	}
}

func lastValue(k *batch.ColumnBuilder) schema.Value {
	values := k.View()
	return values.Value(values.Rows - 1)
}
