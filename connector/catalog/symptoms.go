package catalog

// Symptoms: what the nodes have noticed about a table's input and rows. Package symptoms explains them.

import (
	"cmp"
	"hash/crc32"
	"slices"
	"time"

	"nyala/store/schema"
)

// FeatureSymptoms: a table has Symptoms.
const FeatureSymptoms Feature = "the symptoms of tables"

// Symptoms are the evidence for the notes of the status about a table. They contain no values of rows,
// because a reader of the status may have no right to read the table.
type Symptoms struct {
	Shares []InputShare   `json:"shares,omitempty"`
	Stored []StoredFlaw   `json:"stored,omitempty"`
	Empty  []EmptyColumns `json:"empty,omitempty"`
	// Surveyed is the newest schema version for whose columns the older rows have been searched for flaws.
	Surveyed uint32 `json:"surveyed,omitempty"`
}

// SymptomKind is the kind of an InputShare or of a StoredFlaw.
type SymptomKind string

// The kinds. They are stored, so they never change.
const (
	SymptomIgnored   SymptomKind = "ignored"   // a share of rows with a lower version than their key has
	SymptomRestarted SymptomKind = "restarted" // those of them that have a first version, and a deleted key
	SymptomMistyped  SymptomKind = "mistyped"  // a share of records that a filter skipped for a JSON type
	SymptomRescued   SymptomKind = "rescued"   // a share of a column's values, or a flaw
	SymptomMisread   SymptomKind = "misread"   // the flaw of a time in early 1970
	SymptomFuture    SymptomKind = "future"    // the flaw of a time far ahead
	SymptomUnfilled  SymptomKind = "unfilled"  // the flaw of a row that is older than a promoted column
)

// Symptom identifies an InputShare or a StoredFlaw within its table. A kind leaves the fields that it does not need empty.
type Symptom struct {
	Kind      SymptomKind     `json:"kind"`
	Connector string          `json:"connector,omitempty"`
	Column    schema.ColumnID `json:"column,omitempty"`
	// Path and Reason are the Column and the Reason of decode.Rescued, in a StoredFlaw.
	Path   string `json:"path,omitempty"`
	Reason string `json:"reason,omitempty"`
}

// Basis is a fingerprint of the settings and the types that can cause a symptom. Counts that have another basis
// than the current one say nothing about the connector as it is now.
func Basis(settings string, s *schema.Schema, column schema.ColumnID) uint32 {
	if c := s.ByID(column); c != nil {
		settings += c.TypeText()
	}
	return crc32.ChecksumIEEE([]byte(settings))
}

// IsCurrent reports whether a symptom of a table concerns its current columns and settings.
func (s *Snapshot) IsCurrent(t *Table, of Symptom, basis uint32) bool {
	if of.Column != 0 && t.Schema.ByID(of.Column) == nil {
		return false
	}
	if of.Connector == "" {
		return true
	}
	k, ok := s.Connector(of.Connector)
	return ok && !k.Removed && k.Table == t.Name && basis == Basis(k.InForce().Settings, t.Schema, of.Column)
}

// Fraction counts the affected ones of some rows, records or values.
type Fraction struct {
	Count int64 `json:"count,omitempty"`
	Of    int64 `json:"of,omitempty"`
}

// Plus returns the sum of two fractions' counts.
func (f Fraction) Plus(g Fraction) Fraction { return Fraction{f.Count + g.Count, f.Of + g.Of} }

// IsHigh reports whether a fraction is high enough for a note. Some late records are normal, but even
// one restarted version loses a row.
func (k SymptomKind) IsHigh(f Fraction) bool {
	if k == SymptomRestarted {
		return f.Count > 0
	}
	return 4*f.Count > f.Of
}

// period is the shortest time for which an InputShare counts before it starts again.
func (k SymptomKind) period() Micros {
	if k == SymptomRestarted {
		return Micros((12 * time.Hour).Microseconds())
	}
	return Micros(time.Minute.Microseconds())
}

// periodRowsMin is the number of rows without which neither a period nor an InputShare ends.
const periodRowsMin = 20

// InputShare counts a symptom among the latest input of all nodes. It begins when any node reports a high fraction.
type InputShare struct {
	Symptom
	Basis    uint32   `json:"basis,omitempty"`
	Current  Fraction `json:"current"`
	Previous Fraction `json:"previous,omitzero"`
	Began    Micros   `json:"began,omitempty"`    // the current period
	LastHigh Micros   `json:"lastHigh,omitempty"` // when a node last reported a high fraction
	Since    int64    `json:"since,omitempty"`    // the rows that have been reported since then
}

// HasEnded reports whether no node has reported a high fraction for a period. That needs some input, so that
// silence never passes for a repair.
func (s InputShare) HasEnded(now Micros) bool {
	return now-s.LastHigh >= s.Kind.period() && s.Since >= periodRowsMin
}

// Latest returns the counts of both periods.
func (s InputShare) Latest() Fraction { return s.Current.Plus(s.Previous) }

// StoredFlaw records that a table has stored flawed values. It ends when a search finds none of them.
type StoredFlaw struct {
	Symptom
	Values int64  `json:"values,omitempty"` // how many were rescued
	Remedy string `json:"remedy,omitempty"` // as in decode.Rescued
	Last   Micros `json:"last,omitempty"`   // when it was last reported
}

// EmptyColumns lists the columns for which a connector has had no value since its settings last changed.
type EmptyColumns struct {
	Connector string            `json:"connector"`
	Basis     uint32            `json:"basis,omitempty"`
	Schema    uint32            `json:"schema"`
	Rows      int64             `json:"rows"` // nodes stop counting at EmptyRowsNoted
	Columns   []schema.ColumnID `json:"columns,omitempty"`
}

// EmptyRowsNoted is the number of rows after which a column without any value gets a note.
const EmptyRowsNoted = 1_000

// NoteSymptoms adds what one node has noticed since its last report, and what a search has found.
type NoteSymptoms struct {
	Table TableID `json:"table"`
	Symptoms
	// Cleared are the flaws that a search has not found. One that has been reported again since then stays.
	Cleared []StoredFlaw `json:"cleared,omitempty"`
}

// Kind implements Command.
func (NoteSymptoms) Kind() Kind { return KindNoteSymptoms }

func (cmd NoteSymptoms) apply(c *change) Result {
	view := c.view()
	t, ok := view.TableByID(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	}

	// Each report also removes what has become obsolete, so the lists stay short.
	isObsoleteShare := func(s InputShare) bool { return !view.IsCurrent(t, s.Symptom, s.Basis) || s.HasEnded(c.now) }
	isObsoleteFlaw := func(f StoredFlaw) bool { return slices.Contains(cmd.Cleared, f) }
	isObsoleteList := func(e EmptyColumns) bool { return !view.IsCurrent(t, Symptom{Connector: e.Connector}, e.Basis) }
	all := Symptoms{
		Shares:   slices.DeleteFunc(slices.Clone(t.Symptoms.Shares), isObsoleteShare),
		Stored:   slices.DeleteFunc(slices.Clone(t.Symptoms.Stored), isObsoleteFlaw),
		Empty:    slices.DeleteFunc(slices.Clone(t.Symptoms.Empty), isObsoleteList),
		Surveyed: max(t.Symptoms.Surveyed, cmd.Surveyed),
	}

	for _, s := range cmd.Shares {
		if !isObsoleteShare(s) {
			all.addShare(s, c.now)
		}
	}
	for _, f := range cmd.Stored {
		all.addFlaw(f, c.now)
	}
	for _, e := range cmd.Empty {
		if !isObsoleteList(e) {
			all.addEmpty(e)
		}
	}
	all.Shares = slices.DeleteFunc(all.Shares, isObsoleteShare)

	next := *t
	next.Symptoms = Symptoms{nilIfEmpty(all.Shares), nilIfEmpty(all.Stored), nilIfEmpty(all.Empty), all.Surveyed}
	return c.withTable(&next)
}

// nilIfEmpty returns a list as it is after the catalog has been saved and loaded.
func nilIfEmpty[T any](list []T) []T {
	if len(list) == 0 {
		return nil
	}
	return list
}

// ShareIndex returns the position of a symptom in Shares, or -1.
func (all *Symptoms) ShareIndex(of Symptom) int {
	return slices.IndexFunc(all.Shares, func(s InputShare) bool { return s.Symptom == of })
}

// FlawIndex returns the position of a symptom in Stored, or -1.
func (all *Symptoms) FlawIndex(of Symptom) int {
	return slices.IndexFunc(all.Stored, func(f StoredFlaw) bool { return f.Symptom == of })
}

// EmptyIndex returns the position of a connector in Empty, or -1.
func (all *Symptoms) EmptyIndex(connector string) int {
	return slices.IndexFunc(all.Empty, func(e EmptyColumns) bool { return e.Connector == connector })
}

func (all *Symptoms) addShare(report InputShare, now Micros) {
	i, isHigh := all.ShareIndex(report.Symptom), report.Kind.IsHigh(report.Current)
	if i < 0 {
		if isHigh {
			report.Began, report.LastHigh = now, now
			all.Shares = append(all.Shares, report)
		}
		return
	}

	s := &all.Shares[i]
	if now-s.Began >= s.Kind.period() && s.Current.Of >= periodRowsMin {
		s.Previous, s.Current, s.Began = s.Current, Fraction{}, now
	}
	s.Current = s.Current.Plus(report.Current)
	s.Since += report.Current.Of
	if isHigh {
		s.LastHigh, s.Since = now, 0
	}
}

func (all *Symptoms) addFlaw(report StoredFlaw, now Micros) {
	i := all.FlawIndex(report.Symptom)
	if i < 0 {
		i = len(all.Stored)
		all.Stored = append(all.Stored, StoredFlaw{Symptom: report.Symptom})
	}
	f := &all.Stored[i]
	f.Values += report.Values
	f.Remedy = cmp.Or(report.Remedy, f.Remedy)
	f.Last = now
}

func (all *Symptoms) addEmpty(report EmptyColumns) {
	switch i := all.EmptyIndex(report.Connector); {
	case i < 0:
		all.Empty = append(all.Empty, report)
	case all.Empty[i].Schema < report.Schema:
		all.Empty[i] = report
	case all.Empty[i].Schema == report.Schema:
		e := &all.Empty[i]
		isFilled := func(id schema.ColumnID) bool { return !slices.Contains(report.Columns, id) }
		e.Columns = nilIfEmpty(slices.DeleteFunc(slices.Clone(e.Columns), isFilled))
		e.Rows += report.Rows
	}
}

// inheritSymptoms copies the symptoms to the new table of a rebuild, which ends only those that it may have repaired.
// A search ends a flaw that the new rows turn out not to have.
func (t *Table) inheritSymptoms(old *Table) {
	// The new table has other column ids. A column that has got another type starts without symptoms.
	idOf := func(id schema.ColumnID) (_ schema.ColumnID, same bool) {
		was := old.Schema.ByID(id)
		if was == nil {
			return 0, id == 0
		}
		i := t.Schema.Position(was.Name)
		if i < 0 || t.Schema.Columns[i].TypeText() != was.TypeText() {
			return 0, false
		}
		return t.Schema.Columns[i].ID, true
	}
	all := &t.Symptoms

	for _, f := range old.Symptoms.Stored {
		id, same := idOf(f.Column)
		f.Column = id
		if same && f.Kind != SymptomUnfilled && all.FlawIndex(f.Symptom) < 0 {
			all.Stored = append(slices.Clip(all.Stored), f)
		}
	}
	for _, s := range old.Symptoms.Shares {
		id, same := idOf(s.Column)
		s.Column = id
		ofOtherVersion := s.Connector == "" && t.Schema.VersionColumnName() != old.Schema.VersionColumnName()
		if same && !ofOtherVersion && all.ShareIndex(s.Symptom) < 0 {
			all.Shares = append(slices.Clip(all.Shares), s)
		}
	}
	for _, e := range old.Symptoms.Empty {
		inherited := EmptyColumns{Connector: e.Connector, Basis: e.Basis, Schema: t.Schema.Version, Rows: e.Rows}
		for _, was := range e.Columns {
			if id, same := idOf(was); same {
				inherited.Columns = append(inherited.Columns, id)
			}
		}
		all.Empty = append(slices.Clip(all.Empty), inherited)
	}
}
