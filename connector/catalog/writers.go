package catalog

// Sources that write a table by hand, and their last requests.

import "slices"

// The catalog is saved as a whole, so it remembers within bounds.
const (
	WritersMax    = 10_000 // of a table
	WritesKept    = 32     // of a writer
	activeWriters = 100    // that wrote last; of the others only the last write is kept
)

// Writer is a source of requests that write a table. Its sequence numbers rise.
type Writer struct {
	Name    string  `json:"name"`
	Writes  []Write `json:"writes"`            // the last ones, oldest first; only the very last may be unfinished
	Written int64   `json:"written,omitempty"` // rows of all its requests that insert or update
	Deleted int64   `json:"deleted,omitempty"` // and of those that delete
	Next    int64   `json:"next,omitempty"`    // the offset after the writes that a recovery made it forget
}

// Write is one request of a Writer.
type Write struct {
	Sequence  int64  `json:"sequence"`
	Sum       string `json:"sum"` // of its body, and of all that says how to read it
	Rows      int64  `json:"rows"`
	First     int64  `json:"first"`               // the offset of its first row in the ledgers
	Timestamp Micros `json:"timestamp,omitempty"` // as of which all rows are there; 0: it is unfinished
	Ignored   int64  `json:"ignored,omitempty"`   // rows that are known to have changed nothing
}

// Writer finds a writer by its name. One that never wrote has no writes.
func (t *Table) Writer(name string) Writer {
	for _, w := range slices.Backward(t.Writers) {
		if w.Name == name {
			return w
		}
	}
	return Writer{Name: name}
}

// Find finds one of the last writes by its sequence number.
func (w Writer) Find(sequence int64) (Write, bool) {
	i := slices.IndexFunc(w.Writes, func(k Write) bool { return k.Sequence == sequence })
	if i < 0 {
		return Write{}, false
	}
	return w.Writes[i], true
}

// Last is the newest write.
func (w Writer) Last() (Write, bool) {
	if len(w.Writes) == 0 {
		return Write{}, false
	}
	return w.Writes[len(w.Writes)-1], true
}

// BeginWrite gives a sequence number to one body for ever, before any of its rows is sent. It is
// refused with Conflict unless the number is the writer's highest and all before is finished, or if
// the table has too many writers.
type BeginWrite struct {
	Table    TableID `json:"table"`
	Writer   string  `json:"writer"`
	Sequence int64   `json:"sequence"`
	Sum      string  `json:"sum"`
	Rows     int64   `json:"rows"`
	Deletes  bool    `json:"deletes,omitempty"`
}

// FinishWrite says that all rows of a write are applied. The first one counts.
type FinishWrite struct {
	Table     TableID `json:"table"`
	Writer    string  `json:"writer"`
	Sequence  int64   `json:"sequence"`
	Timestamp Micros  `json:"timestamp"`
	Ignored   int64   `json:"ignored,omitempty"`
}

// Kind implements Command.
func (BeginWrite) Kind() Kind  { return KindBeginWrite }
func (FinishWrite) Kind() Kind { return KindFinishWrite }

func (cmd BeginWrite) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	switch {
	case c.view().Format < FormatRecords:
		return refuse(NotReady, "rows can be written as soon as every node has run this version of nyala")
	case !ok:
		return refuse(TableNotFound, "there is no table with id %d", cmd.Table)
	case cmd.Writer == "" || len(cmd.Writer) > nameMax || cmd.Sequence < 0 || cmd.Rows < 0:
		return refuse(Malformed, "write %d of %q with %d rows", cmd.Sequence, cmd.Writer, cmd.Rows)
	}
	w := t.Writer(cmd.Writer)
	last, wrote := w.Last()
	if wrote && (cmd.Sequence <= last.Sequence || last.Timestamp == 0) || !wrote && len(t.Writers) >= WritersMax {
		return refuse(Conflict, "write %d of %s cannot begin", cmd.Sequence, cmd.Writer)
	}
	// Offsets follow the clock. A catalog that was recovered from an older replica must not give out
	// those that ledgers have seen: the rows would be dropped.
	next := Write{Sequence: cmd.Sequence, Sum: cmd.Sum, Rows: cmd.Rows, First: max(last.First+last.Rows, w.Next, int64(c.now))}
	w.Writes = append(slices.Clone(w.Writes[max(0, len(w.Writes)-WritesKept+1):]), next)
	if cmd.Deletes {
		w.Deleted += cmd.Rows
	} else {
		w.Written += cmd.Rows
	}
	return c.withTable(t.withWriter(w))
}

func (cmd FinishWrite) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	if !ok {
		return refuse(TableNotFound, "there is no table with id %d", cmd.Table)
	}
	w := t.Writer(cmd.Writer)
	last, wrote := w.Last()
	if !wrote || last.Sequence != cmd.Sequence || last.Timestamp != 0 {
		return c.unchanged()
	}
	if last.Timestamp, last.Ignored = cmd.Timestamp, cmd.Ignored; last.Timestamp <= 0 { // no tablet got a row
		last.Timestamp = c.now
	}
	w.Writes = append(slices.Clone(w.Writes[:len(w.Writes)-1]), last)
	return c.withTable(t.withWriter(w))
}

// withWriter is a copy of the table in which w wrote last.
func (t *Table) withWriter(w Writer) *Table {
	next := *t
	next.Writers = append(slices.DeleteFunc(slices.Clone(t.Writers), func(o Writer) bool { return o.Name == w.Name }), w)
	if i := len(next.Writers) - activeWriters - 1; i >= 0 {
		writes := next.Writers[i].Writes
		next.Writers[i].Writes = slices.Clone(writes[max(0, len(writes)-1):])
	}
	return &next
}

// withoutWrites is a copy of the table that remembers no request. A recovered tablet may have lost
// their rows, so a request that is sent again must be written, not deduplicated.
func (t *Table) withoutWrites() *Table {
	next := *t
	next.Writers = slices.Clone(t.Writers)
	for i, w := range next.Writers {
		last, _ := w.Last()
		next.Writers[i].Writes, next.Writers[i].Next = nil, max(w.Next, last.First+last.Rows)
	}
	return &next
}
