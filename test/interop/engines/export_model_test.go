//go:build external

package engines

// The rows that a scheduled export must have, and the writes that change them.

import (
	"encoding/hex"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// exportedRow is a row of the tables in export_upgrade_test.go.
type exportedRow struct {
	id     int
	at     time.Time
	amount int64
	pad    string // random text, which decides how large the files are
	note   string // a column that is added later; "" means null
}

// text returns some columns in the form of engine.py.
func (r exportedRow) text(columns []string) string {
	values := map[string]any{"id": r.id, "t": r.at.UnixMicro(), "amount": r.amount, "note": "null"}
	values["pad"] = hex.EncodeToString([]byte(r.pad))
	if r.note != "" {
		values["note"] = hex.EncodeToString([]byte(r.note))
	}
	var cells []string
	for _, column := range columns {
		cells = append(cells, fmt.Sprint(values[column]))
	}
	return strings.Join(cells, " ")
}

// exportedTable writes to a table, and remembers the rows that its export must then have.
type exportedTable struct {
	node    *exportNode
	name    string
	columns []string
	border  time.Time           // a midnight with rows on both sides
	rows    map[int]exportedRow // by id; an archive's dropped rows stay
	random  *rand.Rand
	nextID  int
	widened bool // set by addAndWiden; later writes use the new column and the new width
}

func newExportedTable(node *exportNode, name string, border time.Time) *exportedTable {
	return &exportedTable{node: node, name: name, columns: []string{"id", "t", "amount", "pad"}, border: border,
		rows: map[int]exportedRow{}, random: rand.New(rand.NewPCG(1, 2))}
}

// addAndWiden records that the table has got the column note, and 64 bits for amount.
func (x *exportedTable) addAndWiden() {
	x.columns = append(slices.Clone(x.columns), "note")
	x.widened = true
}

// insert adds rows to each of some days, with padBytes of incompressible data in each row. The first two
// rows of a day are in its first and its last microsecond.
func (x *exportedTable) insert(count, padBytes int, days ...time.Time) {
	var added []exportedRow
	for _, midnight := range days {
		offsets := []time.Duration{0, day - time.Microsecond}
		for len(offsets) < count {
			offsets = append(offsets, time.Duration(x.random.Int64N(int64(day))).Truncate(time.Microsecond))
		}
		for _, offset := range offsets {
			pad := make([]byte, padBytes)
			for i := range pad {
				pad[i] = byte(x.random.Uint32())
			}
			added = append(added, exportedRow{id: x.nextID, at: midnight.Add(offset), pad: hex.EncodeToString(pad)})
			x.nextID++
		}
	}
	x.upsert(added)
}

// change updates some rows of each of some days, and deletes as many others. It spares the rows at the
// days' ends, which the conditions need.
func (x *exportedTable) change(count int, days ...time.Time) {
	var updated []exportedRow
	var deleted []byte
	for _, midnight := range days {
		inner := x.where(func(r exportedRow) bool {
			return r.at.After(midnight) && r.at.Before(midnight.Add(day-time.Microsecond))
		})
		x.random.Shuffle(len(inner), func(i, j int) { inner[i], inner[j] = inner[j], inner[i] })
		updated = append(updated, inner[:count]...)
		for _, r := range inner[count : 2*count] {
			deleted = fmt.Appendf(deleted, `{"t":%q,"id":%d}`+"\n", r.at.UTC().Format(time.RFC3339Nano), r.id)
			delete(x.rows, r.id)
		}
	}
	x.upsert(updated)
	x.node.writeRows(x.name, "delete", deleted)
}

// upsert writes rows with new amounts, so that a replaced row differs from its replacement.
func (x *exportedTable) upsert(rows []exportedRow) {
	var body []byte
	for _, r := range rows {
		r.amount = x.random.Int64N(2000) - 1000
		note := ""
		if x.widened {
			r.amount += 1 << 40
			r.note = "new"
			note = `,"note":"new"`
		}
		x.rows[r.id] = r
		body = fmt.Appendf(body, `{"t":%q,"id":%d,"amount":%d,"pad":%q%s}`+"\n", r.at.UTC().Format(time.RFC3339Nano), r.id, r.amount, r.pad, note)
	}
	x.node.writeRows(x.name, "upsert", body)
}

// where returns the rows that match, in the order of their ids.
func (x *exportedTable) where(matches func(exportedRow) bool) (rows []exportedRow) {
	for _, id := range slices.Sorted(maps.Keys(x.rows)) {
		if matches(x.rows[id]) {
			rows = append(rows, x.rows[id])
		}
	}
	return rows
}

// texts returns the rows that match as an engine's query does.
func (x *exportedTable) texts(columns []string, matches func(exportedRow) bool) (texts []string) {
	for _, r := range x.where(matches) {
		texts = append(texts, r.text(columns))
	}
	slices.Sort(texts)
	return texts
}

func anyRow(exportedRow) bool { return true }

// exportCondition is a WHERE clause with its meaning. Each %s in it stands for one of its times.
type exportCondition struct {
	where   string
	times   []time.Time
	matches func(exportedRow) bool
}

// sql returns the condition in an engine's dialect.
func (c exportCondition) sql(engine string) string {
	var literals []any
	for _, at := range c.times {
		literals = append(literals, timeLiteral(engine, "times", at))
	}
	return fmt.Sprintf(c.where, literals...)
}

// conditions returns conditions with which engines skip partitions and files. An engine may also take a
// condition on entire days for granted in the partitions that remain, and not test their rows.
func (x *exportedTable) conditions() []exportCondition {
	border, before, dayBefore := x.border, x.border.Add(-time.Microsecond), x.border.Add(-day)
	all := []exportCondition{
		{"t >= %s", []time.Time{border}, func(r exportedRow) bool { return !r.at.Before(border) }},
		{"t >= %s and t < %s", []time.Time{dayBefore, border}, func(r exportedRow) bool { return r.at.Truncate(day).Equal(dayBefore) }},
		{"t >= %s and t <= %s", []time.Time{before, border}, func(r exportedRow) bool { return r.at.Equal(before) || r.at.Equal(border) }},
		{"t = %s", []time.Time{dayBefore}, func(r exportedRow) bool { return r.at.Equal(dayBefore) }},
		{"amount < -500", nil, func(r exportedRow) bool { return r.amount < -500 }},
	}
	if x.widened {
		all = append(all,
			exportCondition{"amount > 3000000000", nil, func(r exportedRow) bool { return r.amount > 3e9 }},
			exportCondition{"note is null", nil, func(r exportedRow) bool { return r.note == "" }})
	}
	return all
}
