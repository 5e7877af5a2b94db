package catalog

// The expiry of rows by a time column: its rule, its schedule, and what it has deleted.

import (
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"nyala/store/schema"
)

const (
	// A pass runs after a tenth of Expiry.After, within these bounds.
	expiryEveryMin, expiryEveryMax = time.Second, 5 * time.Minute
	// expiryClockSaved is the interval at which the retention clock is stored while rows expire.
	expiryClockSaved = Micros(time.Minute / time.Microsecond)
	// expiryGraceMin covers what a restart of all nodes loses of the retention clock.
	expiryGraceMin = 5 * time.Minute
)

// Expiry deletes the rows whose time in a column is older than After. The zero value deletes none.
// Package erase does the work.
type Expiry struct {
	Column schema.ColumnID `json:"column"` // in the schema of the same TableSpec
	After  time.Duration   `json:"after"`
}

// IsSet reports whether rows expire.
func (e Expiry) IsSet() bool { return e != Expiry{} }

// Interval returns the pause between two passes, and between two watermarks of the table's input.
func (e Expiry) Interval() time.Duration { return min(max(e.After/10, expiryEveryMin), expiryEveryMax) }

// CutoffAt returns which rows have expired at a time.
func (e Expiry) CutoffAt(at Micros) Cutoff {
	return Cutoff{e.Column, at - Micros(e.After.Microseconds())}
}

// Time returns the time by which rows expire, if no input waits. Like Table.RetentionTime, it trusts
// the wall clock only while that is close to the retention clock.
func (e Expiry) Time(at Times) Micros {
	if at.Now-at.Retention > min(RetentionGrace, Micros(max(e.After, expiryGraceMin).Microseconds())) {
		return at.Retention
	}
	return at.Now
}

// Cutoff selects the rows whose time in a column is before Time.
type Cutoff struct {
	Column schema.ColumnID `json:"column"`
	Time   Micros          `json:"time"`
}

// Bound returns the lowest value that is not selected, in a column of a kind. A date lasts until the
// end of its day in UTC.
func (c Cutoff) Bound(kind schema.Kind) int64 { return schema.TimeAs(kind, int64(c.Time)) }

// ExpiryPass describes the last complete pass under a table's current Expiry.
type ExpiryPass struct {
	AsOf   Micros `json:"asOf,omitempty"` // it deleted what had expired at this time; 0 before the first
	Ended  Micros `json:"ended"`          // its timestamp; before the first pass, that of SetExpiry
	Spared Spared `json:"spared,omitzero"`
}

// Spared is what a pass has not deleted. It needs featureExpiryInApply.
type Spared struct {
	Letters  AwaitedLetters `json:"letters,omitzero"`
	Timeless int64          `json:"timeless,omitempty"` // rows with null in the column, up to TimelessMax
}

// TimelessMax is where a pass stops counting the rows without a time.
const TimelessMax = 1000

// ExpiryColumn returns the column by which rows expire, or nil.
func (s TableSpec) ExpiryColumn() *schema.Column {
	if i := s.Schema.PositionOf(s.Expire.Column); s.Expire.IsSet() && i >= 0 {
		return &s.Schema.Columns[i]
	}
	return nil
}

// ExpiryText says when rows expire, such as "30 days after last_seen" or "never".
func (s TableSpec) ExpiryText() string {
	c := s.ExpiryColumn()
	if c == nil {
		return "never"
	}
	for _, u := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}, {time.Second, "second"}} {
		if s.Expire.After%u.length == 0 {
			return english.Plural(int(s.Expire.After/u.length), u.name, "") + " after " + c.Name
		}
	}
	return s.Expire.After.String() + " after " + c.Name
}

func (s TableSpec) validateExpiry() error {
	c := s.ExpiryColumn()
	if s.Expire.IsSet() && (s.Expire.After <= 0 || c == nil || (c.Type.Kind != schema.Timestamp && c.Type.Kind != schema.Date)) {
		return fmt.Errorf("catalog: table %s: got an expiry %s after column %d, want a positive age, and a timestamp or a date",
			s.Name, s.Expire.After, s.Expire.Column)
	}
	return nil
}

// ExpiryOf returns a definition's Expiry with the table's id of its column. It is zero while the table
// lacks that column.
func (t *Table) ExpiryOf(spec TableSpec) Expiry {
	c := spec.ExpiryColumn()
	if c == nil {
		return Expiry{}
	}
	renamed := t.Altered(spec).Newest()
	i := renamed.Position(c.Name)
	if i < 0 || renamed.Columns[i].Type != c.Type || t.Schema.PositionOf(renamed.Columns[i].ID) < 0 {
		return Expiry{}
	}
	return Expiry{renamed.Columns[i].ID, spec.Expire.After}
}

// ExpiresSoonerBy reports whether a definition would expire rows that the table keeps.
func (t *Table) ExpiresSoonerBy(spec TableSpec) bool {
	next := t.ExpiryOf(spec)
	return spec.Expire.IsSet() && (!t.Expire.IsSet() || next.Column != t.Expire.Column || next.After < t.Expire.After)
}

// Expires reports whether a table has an Expiry that the definition still asks for. So a pass stops
// with the revision that changes it, and not only with the SetExpiry that follows.
func (w Wanted) Expires(t *Table) bool {
	return t.Expire.IsSet() &&
		slices.ContainsFunc(w.Tables, func(spec TableSpec) bool { return spec.Name == t.Name && t.ExpiryOf(spec) == t.Expire })
}

// ExpiryTime returns the time as of which a table's rows may expire, or 0 if none may. Their age counts
// only up to the time until which the input is consumed, so a refresh that reached Kafka in time
// always finds its row.
func (s *Snapshot) ExpiryTime(t *Table, at Times) Micros {
	if s.RetentionClock == 0 {
		return 0
	}
	if until, held := s.ConsumedUntil(t.ID); held {
		return min(until, t.Expire.Time(at))
	}
	return t.Expire.Time(at)
}

// ExpiryIsDue reports whether a table's next pass should begin.
func (s *Snapshot) ExpiryIsDue(t *Table, at Times) bool {
	asOf := s.ExpiryTime(t, at)
	last := t.ExpiryPass
	return asOf != 0 && asOf != last.AsOf && (last.AsOf == 0 || at.Timestamp-last.Ended >= Micros(t.Expire.Interval().Microseconds()))
}

// ExpiryOverdue returns for how long an expired row may have been visible beyond the usual two
// intervals: one for the watermark, and one for the pass.
func (t *Table) ExpiryOverdue(at Times) time.Duration {
	if !t.Expire.IsSet() {
		return 0
	}
	behind := at.Now - t.ExpiryPass.AsOf
	if t.ExpiryPass.AsOf == 0 {
		behind = at.Timestamp - max(t.ExpiryPass.Ended, t.Created, t.Rebuilt.At)
	}
	return max(0, time.Duration(behind)*time.Microsecond-2*t.Expire.Interval())
}

// HoldingExpiry lists the connectors of a table whose watermarks are overdue by more than grace.
func (s *Snapshot) HoldingExpiry(t *Table, at Times, grace time.Duration) (names []string) {
	for _, k := range s.ConnectorsOf(t.Name) {
		if at.Timestamp-k.consumed().Timestamp > Micros((t.Expire.Interval() + grace).Microseconds()) {
			names = append(names, k.Name)
		}
	}
	return names
}

// SetExpiry changes or removes a table's Expiry.
type SetExpiry struct {
	Table  TableID `json:"table"`
	Expire Expiry  `json:"expire,omitzero"`
}

// Kind implements Command.
func (SetExpiry) Kind() Kind { return KindSetExpiry }

func (cmd SetExpiry) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	}
	next := *t
	next.Expire = cmd.Expire
	next.ExpiryPass = ExpiryPass{Ended: c.now}
	switch err := next.validateExpiry(); {
	case err != nil:
		return reject(Malformed, "%v", err)
	case cmd.Expire.IsSet() && t.Newest().PositionOf(cmd.Expire.Column) < 0:
		return reject(Stale, "table %s: column %s is being dropped", t.Name, next.ExpiryColumn().Name)
	case t.Expire == cmd.Expire:
		return c.unchanged()
	}
	next.Expired = c.view().ExpiredBy(t, c.now)
	next.ExpiryHold = c.holdOfNewExpiry(&next, t.ExpiryHold)
	return c.withTable(&next)
}

// NoteExpiry announces that a pass is about to delete rows, or with Done records its end. It is
// rejected if the pass must stop.
type NoteExpiry struct {
	Table  TableID `json:"table"`
	Expire Expiry  `json:"expire"`
	AsOf   Micros  `json:"asOf"` // Snapshot.ExpiryTime when the pass began
	Done   bool    `json:"done,omitempty"`
	Spared Spared  `json:"spared,omitzero"` // with Done
}

// Kind implements Command.
func (NoteExpiry) Kind() Kind { return KindNoteExpiry }

func (cmd NoteExpiry) apply(c *change) Result {
	t, rejected := c.deletable(cmd.Table)
	if t == nil {
		return rejected
	}
	if until, held := c.view().ConsumedUntil(t.ID); !t.Expire.IsSet() || t.Expire != cmd.Expire || (held && until < cmd.AsOf) {
		return reject(Stale, "table %s: its expiry or its input has changed", t.Name)
	}
	if !cmd.Done {
		return c.raiseCutoff(t, cmd.AsOf)
	}
	next := *t
	next.ExpiryPass = ExpiryPass{AsOf: cmd.AsOf, Ended: c.now, Spared: cmd.Spared}
	next.ExpiryHold = t.ExpiryHold.afterPass(cmd.AsOf, cmd.Spared.Letters)
	return c.withTable(&next)
}

// raiseCutoff records that a table may lack the rows that had expired at a time.
func (c *change) raiseCutoff(t *Table, asOf Micros) Result {
	next := *t
	next.Expired = t.withCutoffAt(asOf)
	if slices.Equal(next.Expired, t.Expired) {
		return c.unchanged()
	}
	return c.withTable(&next)
}

// withCutoffAt returns Expired with the rows that had expired at a time.
func (t *Table) withCutoffAt(asOf Micros) []Cutoff {
	cutoffs := slices.Clone(t.Expired)
	cutoff := t.Expire.CutoffAt(asOf)
	i := slices.IndexFunc(cutoffs, func(o Cutoff) bool { return o.Column == cutoff.Column })
	if i < 0 {
		return append(cutoffs, cutoff)
	}
	cutoffs[i].Time = max(cutoffs[i].Time, cutoff.Time)
	return cutoffs
}

// ExpiredBy returns the cutoffs below which a table may lack rows at a timestamp. Unlike a pass, a write
// does not announce that it restarts a row. So whatever ends an Expiry must store this in Table.Expired.
func (s *Snapshot) ExpiredBy(t *Table, at Micros) []Cutoff {
	if !t.Expire.IsSet() || !s.Supports(featureExpiryInApply) {
		return t.Expired
	}
	return t.withCutoffAt(at)
}

// assumeExpired replaces the NoteExpiry commands that a catalog may have lost with its quorum.
func (c *change) assumeExpired() {
	for _, t := range slices.Clone(c.view().Tables) {
		if t.Expire.IsSet() {
			c.raiseCutoff(t, c.now)
		}
	}
}
