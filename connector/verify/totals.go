package verify

// Columns with a merge rule: their totals are computed again from the records.

import (
	"slices"

	"nyala/connector/api"
	"nyala/store/batch"
	"nyala/store/schema"
)

// totals compares the columns that have a merge rule. Hashes cannot be added up, so the digest of each
// row and record is followed by those values (total_values.go).
//
// A bucket has the rows first, and then each source's records in their order. So the records are
// combined while the bucket is read, without a sort, and only the rows take memory.
type totals struct {
	run     *Run
	columns []totalColumn
	tallies map[[2]uint64]*tally // of the loaded bucket's rows
	encoded []byte               // scratch
	given   []givenValue         // scratch, by column
}

// totalColumn is a column with a merge rule.
type totalColumn struct {
	*schema.Column
	position int
	time     int     // the index in totals.columns of the column in By, or -1
	limit    float64 // of a sum: a smaller magnitude fits every type that the column has had
}

// tally is a stored row, and what the records with its key amount to so far.
//
// Merges commute, apart from the rule first without By. Other operations do not, and sources are not ordered. So a
// key that has such an operation has a known total only if all its records are of one source.
type tally struct {
	values []total // by column

	source    uint32 // of its last record
	stored    bool   // the row was read; in an interval, that means it was written in the interval
	written   bool   // it has an earlier row, or a record that writes a row whether or not one exists
	recorded  bool   // it has a record
	exists    bool   // the records so far leave a row
	unordered bool   // its records are of several sources, or of a replay
	open      bool   // one of them may or may not be applied
	sets      bool   // one of them is not a merge
	unsettled bool   // one of them is both
	doubtful  bool   // one of them may have overflowed without a dead letter that says so
}

// The memory of a tally, approximately.
const (
	tallyBytes = 128
	totalBytes = 320 // for each column, without its text
)

// newTotals returns nil if no column has a merge rule.
func newTotals(r *Run) *totals {
	s := r.o.Table.Schema
	if !s.Combines() {
		return nil
	}
	t := &totals{run: r, tallies: map[[2]uint64]*tally{}}
	for i := range s.Columns {
		if c := &s.Columns[i]; c.Merge != "" {
			t.columns = append(t.columns, totalColumn{Column: c, position: i, limit: sumLimit(c)})
		}
	}
	for i := range t.columns {
		c := &t.columns[i]
		c.time = slices.IndexFunc(t.columns, func(other totalColumn) bool { return other.Name == c.By })
	}
	return t
}

// sizes returns the most memory that a row needs, and the least disk space for a row or a record.
func (t *totals) sizes() (memory, disk int64) {
	if t == nil {
		return 0, 0
	}
	memory, disk = tallyBytes, lengthBytes
	for _, c := range t.columns {
		memory, disk = memory+totalBytes, disk+1
		if c.By != "" {
			memory += totalBytes
		}
		if c.Type.Layout() == schema.Bytes {
			memory += 2 * (textMax + hashBytes)
		}
	}
	return memory, disk
}

// take combines the values of a row or a record.
func (t *totals) take(d *digest, encoded []byte) {
	t.parse(encoded)
	if d.kind == rowKind {
		k := t.newTally(d.key)
		k.stored = true
		for i, c := range t.columns {
			if c.By != "" {
				k.values[i].timed.stored = timedValue{t.given[c.time].Value, cloned(t.given[i].Value)}
			} else {
				k.values[i] = newTotal(t.given[i].Value)
			}
		}
		return
	}
	k := t.tallies[d.key]
	if k == nil && t.run.interval != nil {
		k = t.newTally(d.key)
	}
	if d.kind == earlierKind {
		t.takeEarlier(k, d)
		return
	}
	if k == nil || slices.ContainsFunc(t.run.truncations, d.truncatedBy) {
		return
	}
	replayed := t.run.sources[d.source].replay
	k.unordered = k.unordered || k.recorded && (k.source != d.source || replayed)
	k.source, k.recorded, k.open = d.source, true, k.open || d.open
	k.doubtful = k.doubtful || t.run.mayLackOverflow(*d)
	if d.op != batch.Merge {
		k.sets, k.unsettled = true, k.unsettled || d.open
	}
	ignored := d.op == batch.Insert && k.exists || d.op == batch.Update && !k.exists
	for i := range t.columns {
		c, v, given, kept := &t.columns[i], &k.values[i], t.given[i].Value, t.given[i].kept
		if c.By != "" {
			if !ignored {
				v.timed.take(c, t.given[c.time], t.given[i], d)
			}
			continue
		}
		v.measure(c, given)
		if !ignored && (d.op == batch.Delete || d.op != batch.Merge && !kept) {
			v.reset()
		}
		if !ignored && d.op != batch.Delete && !given.Null {
			v.combine(c, given, d, replayed)
		}
	}
	if !ignored {
		k.exists = d.op != batch.Delete
	}
	k.written = k.written || d.op == batch.Merge || d.op == batch.Upsert
}

// parse sets given to the values that follow a digest.
func (t *totals) parse(encoded []byte) {
	t.given = t.given[:0]
	for i := range t.columns {
		var v givenValue
		v.Value, v.kept, encoded = t.columns[i].parse(encoded)
		t.given = append(t.given, v)
	}
}

// newTally adds a tally without a row.
func (t *totals) newTally(key [2]uint64) *tally {
	k := &tally{values: slices.Repeat([]total{newTotal(schema.Null)}, len(t.columns))}
	for i, c := range t.columns {
		if c.By != "" {
			k.values[i].timed = &timedTotal{stored: noTimedValue, want: noTimedValue}
		}
	}
	t.tallies[key] = k
	return k
}

// takeEarlier starts a tally with the row as it was before the records.
func (t *totals) takeEarlier(k *tally, d *digest) {
	k.exists, k.written = true, true
	for i := range t.columns {
		if c := &t.columns[i]; c.By != "" {
			k.values[i].timed.take(c, t.given[c.time], t.given[i], d)
		} else {
			k.values[i].start(c, t.given[i].Value, d)
		}
	}
}

// truncatedBy reports whether a truncation has certainly followed a record.
func (d *digest) truncatedBy(t digest) bool {
	return t.source == d.source && t.offset > d.offset && !t.open
}

// wrongTotals are the values of a row's differing columns, as text.
type wrongTotals struct {
	columns   []string
	got, want map[string]string
}

// compare returns the columns of a row that differ from its records. If none does, reason says why some
// could not be compared.
func (t *totals) compare(k *tally) (wrong *wrongTotals, reason string) {
	truncations := t.run.truncations
	switch {
	case k.unsettled, slices.ContainsFunc(truncations, func(d digest) bool { return d.open }):
		return nil, api.TotalInFlight
	case k.unordered && k.sets, slices.ContainsFunc(truncations, func(d digest) bool { return k.unordered || d.source != k.source }):
		return nil, api.TotalUnordered
	case k.open:
		reason = api.TotalInFlight
	}
	for i := range t.columns {
		c, v := &t.columns[i], &k.values[i]
		possible, imprecise := v.check(c)
		if imprecise {
			reason = api.TotalImprecise
		}
		if possible {
			continue
		}
		if wrong == nil {
			wrong = &wrongTotals{got: map[string]string{}, want: map[string]string{}}
		}
		wrong.columns = append(wrong.columns, c.Name)
		got, want := v.stored, v.want
		if v.timed != nil {
			got, want = v.timed.stored.value, v.timed.want.value
		}
		wrong.got[c.Name], wrong.want[c.Name] = c.text(got), c.text(want)
	}
	return wrong, reason
}

// judgeTotals judges the totals of a row whose other columns match.
func (r *Run) judgeTotals(key [2]uint64) {
	if r.totals == nil {
		r.skipTotals(api.TotalInWindow)
		return
	}
	wrong, reason := r.totals.compare(r.totals.tallies[key])
	if wrong != nil {
		reason = r.doubt(key)
	}
	r.countTotals(found{kind: api.OtherTotal, key: key, source: -1, totals: wrong}, wrong != nil, reason)
}

// countTotals counts the totals of a row as unchecked if there is a reason, and otherwise as right or as
// the difference f.
func (r *Run) countTotals(f found, wrong bool, reason string) {
	switch {
	case reason != "":
		r.skipTotals(reason)
	case !wrong:
		r.checkedTotals++
	case !r.o.strict && r.explainedByWrite(differs, true):
		r.result.ByHand++
	default:
		r.differ(f)
	}
}

// missingRecords returns why the table may have records that were not read, or "".
func (r *Run) missingRecords() string {
	for i, e := range r.evidence {
		switch {
		case e.lost && r.o.Table.Rebuilt.At != 0:
			return api.TotalRebuilt
		case e.unknown, e.lost && r.sources[i].unknown != "":
			return api.TotalSourceRemoved
		case e.lost, e.holes:
			return api.TotalRecordsDeleted
		}
	}
	return ""
}

// doubt returns why a row's totals may rightly differ from the records that were read, or "".
func (r *Run) doubt(key [2]uint64) string {
	if reason := r.missingRecords(); reason != "" {
		return reason
	}
	if r.timeline().mayHaveRestarted() && r.totals.withinReach(r.totals.tallies[key]) {
		return api.TotalExpired
	}
	if r.totals.tallies[key].doubtful && r.mayOverflow(key) {
		return api.TotalOverflow
	}
	return ""
}

func (r *Run) skipTotals(reason string) {
	if r.result.UncheckedTotals == nil {
		r.result.UncheckedTotals = map[string]int64{}
	}
	r.result.UncheckedTotals[reason]++
	r.result.NotCheckable++
}
