//go:build external

package scale

import (
	"encoding/binary"
	"fmt"
	"net/url"
	"slices"
	"time"
)

const (
	logDays  = 244 // the last one is yesterday
	warmDays = 2   // the newest, which are not due
	// The rows of the first day are narrow, like typical events, whose stubs are larger. The others are
	// wide, so that the table grows with little CPU time.
	narrowBytes, wideBytes = 24, 2048 // of the payload
	erasedEvery            = 4        // one row in this many days has erasedName
	latePerDay             = 8        // late events, half of which replace a row
)

// logs are incompressible rows in time order, in one tablet a day. Late events for all days follow them.
type logs struct {
	first        time.Time
	narrow, wide int64 // rows of the first day, and of each other day

	all, erased digest          // erased is a part of all
	replaced    map[int64]int64 // the users that late events have written, by row
	purged      bool            // the rows with erasedName are gone; set by the test
	payload     []byte          // a buffer, reused
}

func newLogs(dayBytes int64) *logs {
	rows := func(bytes int64) int64 { return max(dayBytes/bytes/partitions, latePerDay) * partitions }
	return &logs{first: time.Now().Truncate(day).Add(-logDays * day), narrow: rows(2 * narrowBytes), wide: rows(wideBytes),
		replaced: map[int64]int64{}}
}

// table has an after that reaches into the first hours of the oldest warm day.
func (w *logs) table(to string) string {
	after := time.Since(w.first.Add((logDays - warmDays) * day))
	return fmt.Sprintf("columns: [{name: ts, type: timestamp}, {name: id, type: int64}, {name: user, type: int64}, "+
		"{name: name, type: string}, {name: payload, type: binary}], primary_key: [ts, id], "+
		"range: {column: ts, every: 1d, cold: {after: %dh, to: '%s', grace: 1m}}", int64(after.Hours())-1, to)
}

// before returns the number of rows that precede a day.
func (w *logs) before(number int64) int64 {
	if number == 0 {
		return 0
	}
	return w.narrow + (number-1)*w.wide
}

// days returns the query for the rows from the start of one day to the start of another.
func (w *logs) days(from, to int64) url.Values {
	start := func(number int64) string { return w.first.Add(time.Duration(number) * day).UTC().Format(time.RFC3339) }
	return url.Values{"where": {fmt.Sprintf("ts >= '%s' and ts < '%s'", start(from), start(to))}}
}

// logRow is a row without its payload.
type logRow struct {
	day, millis, id, user int64
	name                  string
}

// row returns row i as it was first written.
func (w *logs) row(i int64) logRow {
	r, perDay := logRow{id: i, user: noise(i, 1) % 1e6}, w.narrow
	if i >= w.narrow {
		r.day, perDay = 1+(i-w.narrow)/w.wide, w.wide
	}
	position := i - w.before(r.day)
	r.millis, r.name = w.first.UnixMilli()+r.day*day.Milliseconds()+position*day.Milliseconds()/perDay, "abcdefgh"[r.user%8:][:1]
	if r.day%erasedEvery == 0 && position == 0 {
		r.name = erasedName
	}
	return r
}

func (w *logs) write(r *record, row logRow) {
	size := wideBytes
	if row.day == 0 {
		size = narrowBytes
	}
	w.payload = slices.Grow(w.payload[:0], size)
	for n := range uint64(size / 8) {
		w.payload = binary.LittleEndian.AppendUint64(w.payload, mix(uint64(row.id)<<16|n))
	}
	r.timestamp("ts", row.millis)
	r.integer("id", row.id)
	r.integer("user", row.user)
	r.quoted("name", []byte(row.name))
	r.binary("payload", w.payload)
}

func (w *logs) generate(r *record, i int64) {
	if late := i - w.before(logDays); late >= 0 {
		w.generateLate(r, late)
		return
	}
	row := w.row(i)
	w.write(r, row)
	w.all.add(r.hash)
	if row.name == erasedName {
		w.erased.add(r.hash)
	}
}

// generateLate writes late event n, which replaces a row or adds one with the same time.
func (w *logs) generateLate(r *record, n int64) {
	number, turn := n%logDays, n/logDays
	from, to := w.before(number), w.before(number+1)
	row := w.row(from + (turn+1)*(to-from)/(latePerDay+1))
	if turn%2 == 0 {
		var old record
		w.write(&old, row)
		w.all = digest{w.all.rows - 1, w.all.sum - old.hash}
		row.user += 1e6
		w.replaced[row.id] = row.user
	} else {
		row.id += w.before(logDays)
	}
	w.write(r, row)
	w.all.add(r.hash)
}

func (w *logs) expected() digest {
	if w.purged {
		return digest{w.all.rows - w.erased.rows, w.all.sum - w.erased.sum}
	}
	return w.all
}

// probe selects the first row of a day, which may be purged, as often as any other row.
func (w *logs) probe(random int64) (key, int64) {
	number := random % logDays
	i := w.before(number)
	if random/logDays%2 == 1 {
		i += random / logDays % (w.before(number+1) - i)
	}
	return w.probeRow(i)
}

func (w *logs) probeRow(i int64) (key, int64) {
	row := w.row(i)
	if user, ok := w.replaced[i]; ok {
		row.user = user
	} else if w.purged && row.name == erasedName {
		row.user = absent
	}
	return key{"ts": time.UnixMilli(row.millis).UTC(), "id": row.id}, row.user
}
