package schema

// The columns whose values Nyala computes: rounded times, promoted values and write times.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/internal/fieldpath"
	"nyala/internal/rounding"
)

// Rounding rounds each time down to the start of its period. The zero value rounds nothing.
type Rounding struct {
	Every int64  `json:"every"`          // the length of a period, in microseconds
	Zone  string `json:"zone,omitempty"` // a name such as Europe/Berlin, or an offset; empty means UTC
}

// IsSet reports whether r rounds.
func (r Rounding) IsSet() bool { return r.Every != 0 }

// Accepts reports whether a column of type t may have the rounding.
func (r Rounding) Accepts(t Type) bool {
	return rounding.Valid(r.Every) && (t.Kind == Timestamp || (t.Kind == Date && r.Every >= rounding.Day))
}

// String returns a text such as "1d in Europe/Berlin", or "" if r is not set.
func (r Rounding) String() string {
	if !r.IsSet() {
		return ""
	}
	every := time.Duration(r.Every) * time.Microsecond
	text := ""
	switch {
	case r.Every%rounding.Day == 0:
		text = fmt.Sprintf("%dd", r.Every/rounding.Day)
	case every%time.Hour == 0:
		text = fmt.Sprintf("%dh", every/time.Hour)
	case every%time.Minute == 0:
		text = fmt.Sprintf("%dm", every/time.Minute)
	default:
		text = fmt.Sprintf("%ds", every/time.Second)
	}
	if r.Zone != "" {
		text += " in " + r.Zone
	}
	return text
}

// ParseRounding is the inverse of Rounding.String.
func ParseRounding(text string) (r Rounding, _ error) {
	if text == "" {
		return r, nil
	}
	every, zone, _ := strings.Cut(text, " in ")
	number, isDays := strings.CutSuffix(every, "d")
	if isDays {
		every = number + "h"
	}
	d, err := time.ParseDuration(every)
	if isDays {
		d *= 24
	}
	if err != nil || !rounding.Valid(d.Microseconds()) {
		return r, fmt.Errorf("schema: got the rounding %q, want one such as 1h or 1d in Europe/Berlin", text)
	}
	return Rounding{Every: d.Microseconds(), Zone: zone}, nil
}

// WidenBounds adjusts how far a time may be before and after the present, so that the bounds apply to a
// column's rounded values. Both are in microseconds, and 0 is no bound.
func (c *Column) WidenBounds(past, future int64) (int64, int64) {
	zoned := int64(0) // a local day may be longer, or ahead of the day in UTC
	if c.Round.Zone != "" && c.Round.Every > time.Hour.Microseconds() {
		zoned = rounding.Day
	}
	if past > 0 {
		past += c.Round.Every + zoned
	}
	if future > 0 && c.Type.Kind == Date {
		future += zoned
	}
	return past, future
}

// TakesTimes reports whether the column, or anything inside it, reads times. A rounded date does.
func (c *Column) TakesTimes() bool { return c.Holds(Timestamp) || c.Round.IsSet() }

// IsComputed reports whether the column gets its values from Nyala, rather than from a record's field.
func (c *Column) IsComputed() bool { return c.From != "" || c.IsWriteTime }

// IsUnfilled reports whether the column has From, and was added after the table was created or last
// rebuilt. The older rows then have null, whatever they have at that path.
func (c *Column) IsUnfilled() bool { return c.From != "" && c.Since > 1 }

// HasColumnRules reports whether a column has Round, By, From or IsWriteTime.
func (s *Schema) HasColumnRules() bool {
	return slices.ContainsFunc(s.Columns, func(c Column) bool { return c.hasRules() })
}

func (c *Column) hasRules() bool { return c.Round.IsSet() || c.By != "" || c.IsComputed() }

// WriteTimeColumn returns the position of the column with the write time, or -1.
func (s *Schema) WriteTimeColumn() int {
	for i := range s.Columns {
		if s.Columns[i].IsWriteTime {
			return i
		}
	}
	return -1
}

// Origin is a resolved Column.From.
type Origin struct {
	Column ColumnID
	Steps  []OriginStep
}

// OriginStep leads to a field of a struct, or else to a key of a map or of a JSON object.
type OriginStep struct {
	Field ColumnID
	Key   string
}

// Equal reports whether two origins name the same value, whatever has been renamed in between.
func (o Origin) Equal(other Origin) bool {
	return o.Column == other.Column && slices.Equal(o.Steps, other.Steps)
}

// OriginOf resolves a path such as properties.plan, whose first name is a json or nested column.
func (s *Schema) OriginOf(path string) (Origin, error) {
	names := fieldpath.Split(path)
	position := s.Position(names[0])
	if position < 0 {
		return Origin{}, fmt.Errorf("there is no column %s", names[0])
	}
	if len(names) == 1 {
		return Origin{}, fmt.Errorf("%s is an entire column, want a value inside a json, map or struct column", path)
	}
	c := &s.Columns[position]
	origin := Origin{Column: c.ID}
	for i, name := range names[1:] {
		step := OriginStep{Key: name}
		above := fieldpath.Join(names[:i+1])
		switch kind := c.Type.Kind; {
		case kind == Map:
			c = c.Element()
		case kind == Struct && c.FieldNamed(name) < 0:
			return Origin{}, fmt.Errorf("%s has no field %s", above, name)
		case kind == Struct:
			c = &c.Fields[c.FieldNamed(name)]
			step = OriginStep{Field: c.ID}
		case kind != JSON:
			return Origin{}, fmt.Errorf("%s is of type %s, want json, a map or a struct", above, c.TypeText())
		}
		origin.Steps = append(origin.Steps, step)
	}
	return origin, nil
}

// SourceOf returns the position of the column from which a column is filled, or -1.
func (s *Schema) SourceOf(c *Column) int {
	if c.From == "" {
		return -1
	}
	return s.Position(fieldpath.Split(c.From)[0])
}

func (s *Schema) validateColumnRules() error {
	for i := range s.Columns {
		if err := s.validateRulesOf(i); err != nil {
			return fmt.Errorf("schema: column %s: %w", s.Columns[i].Name, err)
		}
	}
	return nil
}

func (s *Schema) validateRulesOf(position int) error {
	c := &s.Columns[position]
	decides := c.Merge != "" || slices.Contains(s.Key, position)
	switch {
	case (c.By != "" || c.Merge == MergeLast) && !s.hasTimeFor(c):
		return fmt.Errorf("got %q by %q, want a nullable column, and first by a time with min or last by one with max", c.Merge, c.By)
	case !c.hasRules():
		return nil
	case s.CellVersionsColumn() >= 0, c.IsVersion, c.Default != nil:
		return errors.New("round, by, from and a write time exclude cell versions, being the version, and a default")
	case c.Round.IsSet() && !c.Round.Accepts(c.Type):
		return fmt.Errorf("type %s cannot be rounded to %d microseconds", c.Type, c.Round.Every)
	case c.IsComputed() && decides:
		return errors.New("a column with from or a write time cannot have a merge rule, or be in the primary key")
	case c.IsWriteTime && (c.Type.Kind != Timestamp || c.Round.IsSet() || c.From != "" || position != s.WriteTimeColumn()):
		return errors.New("the write time must be one timestamp column without round or from")
	case c.From == "":
		return nil
	}
	if _, err := s.OriginOf(c.From); err != nil {
		return fmt.Errorf("from: %w", err)
	}
	if source := &s.Columns[s.SourceOf(c)]; !c.Nullable || source.From != "" || source.Merge != "" {
		return errors.New("a column with from must be nullable, and its source must have neither from nor a merge rule")
	}
	return nil
}

func (s *Schema) hasTimeFor(c *Column) bool {
	position := s.Position(c.By)
	if position < 0 || !c.Nullable || c.Merge.RuleOfTime() == "" {
		return false
	}
	by := &s.Columns[position]
	return by.Merge == c.Merge.RuleOfTime() && by.Type.Kind.HoldsTimes() && !by.Round.IsSet()
}

// KeepsRules reports whether a column of s may follow its former self in old without a rebuild. By and From
// may only follow renames, except that From may be removed.
func (s *Schema) KeepsRules(c *Column, old *Schema, was *Column) bool {
	idOf := func(s *Schema, name string) ColumnID {
		if position := s.Position(name); position >= 0 {
			return s.Columns[position].ID
		}
		return 0
	}
	sameBy := (c.By == "") == (was.By == "") && idOf(s, c.By) == idOf(old, was.By)
	if c.Round != was.Round || c.IsWriteTime != was.IsWriteTime || !sameBy {
		return false
	}
	if c.From == "" {
		return true
	}
	is, err := s.OriginOf(c.From)
	before, _ := old.OriginOf(was.From)
	return err == nil && is.Equal(before)
}
