package configs

// A table's expire key.

import (
	"time"

	"nyala/configs/internal/yamldoc"
	"nyala/store/schema"
)

// Expire deletes the rows whose time in a column has reached an age. The zero value deletes none.
type Expire struct {
	Column string        // a timestamp or a date
	After  time.Duration // whole days for a date
}

const minExpireAfter = time.Second

func (t *tableSettings) readExpire() {
	n := t.Node("expire")
	if n == nil {
		return
	}
	s := t.section.section(n, "tables[].expire", t.Object("expire"), t.At)
	name := yamldoc.Required(s.Section, "column", "name a timestamp or date column, such as column: last_seen", anyText)
	var kind schema.Kind
	if name.OK {
		if c := t.column(name.Value, name.At, s.Object("column")); c != nil {
			kind = c.Type.kind()
		}
	}
	if kind != 0 && !isTime(kind) {
		s.Report(name.At, s.Object("column"),
			yamldoc.Problemf("column %s is of type %s, want a timestamp or a date", name.Value, t.columns[name.Value].Type))
	}
	after := yamldoc.Required(s.Section, "after", "set the age at which a row is deleted, such as after: 30d",
		func(v yamldoc.Value) (time.Duration, error) { return parseExpireAfter(v, kind) })
	t.Expire = Expire{Column: name.Value, After: after.Value}
}

func parseExpireAfter(v yamldoc.Value, kind schema.Kind) (time.Duration, error) {
	d, err := parseDurationFrom(minExpireAfter)(v)
	if err == nil && kind == schema.Date && d%(24*time.Hour) != 0 {
		err = yamldoc.Got(v, "whole days").WithHint("the column is a date")
	}
	return d, err
}

func (p *printer) expire(e Expire) {
	if e.After != 0 {
		p.line(2, "expire: "+flowMapping("column", scalarText(e.Column), "after", formatDuration(e.After)))
	}
}
