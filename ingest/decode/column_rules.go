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
	row.promoter, err = newPromoter(o)
	return err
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
	k, r := &row.Columns[column], row.times[column].rounder
	if r == nil || k.LastIsNull() || k.KeepsLast() {
		return
	}
	var rounded int64
	if k.Type.Kind == schema.Date {
		rounded = r.Date(int64(k.LastInt32()))
	} else {
		rounded = max(r.Time(k.LastInt64()), timeMin)
	}
	k.Truncate(k.Rows() - 1)
	k.AppendInt(rounded)
}

func lastValue(k *batch.ColumnBuilder) schema.Value {
	values := k.View()
	return values.Value(values.Rows - 1)
}
