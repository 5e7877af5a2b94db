package offsets

// Windows, which count the records that were read in the last minutes.

// Window counts the data records below a checkpoint whose timestamps are at least From. A copy that has
// more of them before the same position has records from somewhere else, which a move would skip.
type Window struct {
	From    int64 `json:"from"` // milliseconds since 1970; 0 means that nothing is counted yet
	Records int64 `json:"records"`
}

// A window is replaced once it spans this much, so that a search reads a bounded part of the log.
const (
	windowMillis  = 30 * 60 * 1000
	windowRecords = 50_000
)

// Pass takes note of the next data record without adding it to the fingerprint. The caller must add later
// records, starting with Restart.
func (t *Tail) Pass(offset, time int64) {
	older, newer := &t.Windows[0], &t.Windows[1]
	switch {
	case newer.From == 0 && offset == 0:
		older.From, newer.From = 1, max(time, 1)
	case newer.From == 0: // unknown records precede this one, and may be a little newer
		older.From = max(t.Latest, time, 0) + skewMax
		newer.From = older.From
	case newer.Records >= windowRecords || newer.Records > 0 && time-newer.From > windowMillis:
		*older, *newer = *newer, Window{From: t.Latest + 1}
	}
	for i := range t.Windows {
		if time >= t.Windows[i].From {
			t.Windows[i].Records++
		}
	}
	t.Latest = max(t.Latest, time)
}

// Restart empties the fingerprint, but keeps what the tail knows of earlier records.
func (t *Tail) Restart() { *t = Tail{Latest: t.Latest, Windows: t.Windows} }
