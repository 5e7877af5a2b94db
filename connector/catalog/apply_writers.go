package catalog

// Sources of direct writes, and their recent requests.

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"nyala/offsets"
)

// The catalog is saved in full, so the number of recorded writes is bounded.
const (
	WritersMax    = 10_000 // per table
	WritesKept    = 32     // per writer
	activeWriters = 100    // the most recent writers; the others keep only their last write
)

// Writer is a source of direct writes to a table. Its sequence numbers increase.
type Writer struct {
	Name    string  `json:"name"`
	Writes  []Write `json:"writes"`            // the most recent ones, oldest first; only the last may be unfinished
	Written int64   `json:"written,omitempty"` // total rows of its insert and update requests
	Deleted int64   `json:"deleted,omitempty"` // total rows of its delete requests
	Next    int64   `json:"next,omitempty"`    // the offset after the writes that a recovery discarded
	// Ledger is its name in the ledgers, if that is not Name. Ledgers never lose a name, so a
	// forgotten writer remains as a vacancy, whose name, offsets and totals the next new one takes.
	Ledger string `json:"ledger,omitempty"`
	// Closed is set by the recovery of a table with a sum. No request is accepted until ForgetWriter.
	Closed bool `json:"closed,omitempty"`
}

// vacantMark starts the name of a vacancy. Requests cannot have it in their source.
const vacantMark = "#"

func (w Writer) vacant() bool { return strings.HasPrefix(w.Name, vacantMark) }

// Source returns the source of the writer's rows in the ledgers.
func (w Writer) Source() offsets.Source {
	return offsets.Source{Connector: offsets.WriterPrefix + cmp.Or(w.Ledger, w.Name)}
}

// withoutWrites returns the writer without its recorded requests.
func (w Writer) withoutWrites() Writer {
	last, _ := w.Last()
	w.Writes = nil
	w.Next = max(w.Next, last.First+last.Rows)
	w.Closed = false
	return w
}

// Write is one request of a Writer.
type Write struct {
	Sequence  int64         `json:"sequence"`
	Sum       string        `json:"sum"` // checksum of its body and of the options for parsing it
	Rows      int64         `json:"rows"`
	First     int64         `json:"first"`               // the offset of its first row in the ledgers
	Timestamp Micros        `json:"timestamp,omitempty"` // the time at which all rows are visible; 0 while it is unfinished
	Ignored   int64         `json:"ignored,omitempty"`   // rows that are known to have changed nothing
	Cancelled bool          `json:"cancelled,omitempty"` // CancelWrite ended it, with any part of its rows
	Rejected  *RejectedRows `json:"rejected,omitempty"`
}

// RejectedRows are the rows of a write that their tablets did not apply. They need featureMergeRules.
type RejectedRows struct {
	Count       int64 `json:"count"`
	ByCondition bool  `json:"by_condition,omitempty"` // otherwise, sums would have overflowed
	// The first rows' positions in the request, and the ids of their sums. Only a writer's last write has them.
	Positions []int64  `json:"positions,omitempty"`
	Columns   []uint32 `json:"columns,omitempty"`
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

// FullOfWriters reports whether the table accepts no new writer.
func (t *Table) FullOfWriters() bool {
	return len(t.Writers) >= WritersMax && !slices.ContainsFunc(t.Writers, Writer.vacant)
}

// Find finds one of the last writes by its sequence number.
func (w Writer) Find(sequence int64) (Write, bool) {
	i := slices.IndexFunc(w.Writes, func(k Write) bool { return k.Sequence == sequence })
	if i < 0 {
		return Write{}, false
	}
	return w.Writes[i], true
}

// Last returns the most recent write.
func (w Writer) Last() (Write, bool) {
	if len(w.Writes) == 0 {
		return Write{}, false
	}
	return w.Writes[len(w.Writes)-1], true
}

// Unfinished returns the write that is in progress, or was interrupted.
func (w Writer) Unfinished() (Write, bool) {
	last, wrote := w.Last()
	return last, wrote && last.Timestamp == 0
}

// PutFloor returns the epoch of the puts that this snapshot admits, as the floor that fences those
// of lower epochs. A rebuild takes a table id, so the floor of a snapshot that has the rebuild fences
// the puts that were admitted before it, and none that is admitted after it was cancelled. The
// revocation of a PutLease takes one too, and so does a WritePause.
func (s *Snapshot) PutFloor() offsets.SettingsFloor {
	return offsets.SettingsFloor{Connector: offsets.PutConnector, Version: uint32(s.NextTable)}
}

// PutRows is an upper bound of the rows that puts have written to a table, and deleted from it.
type PutRows struct {
	Written int64 `json:"written"`
	Deleted int64 `json:"deleted"`
}

// WriteKey identifies the unfinished write of a writer among the jobs.
func WriteKey(t *Table, w Writer) string { return fmt.Sprintf("%d-%s", t.ID, w.Name) }

// BeginWrite permanently binds a sequence number to one request body, before any of its rows are
// sent. It is rejected with Conflict if the number is not the writer's highest, if an earlier write
// is unfinished, or if the table has too many writers.
type BeginWrite struct {
	Table    TableID `json:"table"`
	Writer   string  `json:"writer"`
	Sequence int64   `json:"sequence"`
	Sum      string  `json:"sum"`
	Rows     int64   `json:"rows"`
	Deletes  bool    `json:"deletes,omitempty"`
	// Terms is Snapshot.WriteTerms of a view that may be stale, from format 8 on. If they have changed,
	// the command is rejected as Stale.
	Terms string `json:"terms,omitempty"`
}

// FinishWrite records that all rows of a write are applied. Repeats are ignored.
type FinishWrite struct {
	Table     TableID `json:"table"`
	Writer    string  `json:"writer"`
	Sequence  int64   `json:"sequence"`
	Timestamp Micros  `json:"timestamp"`
	Ignored   int64   `json:"ignored,omitempty"`
	// First tells the write from one with the same number after a ForgetWriter.
	First    int64         `json:"first,omitempty"`
	Rejected *RejectedRows `json:"rejected,omitempty"`
}

// ForgetWriter deletes a writer, and ends its unfinished write.
type ForgetWriter struct {
	Table  TableID `json:"table"`
	Writer string  `json:"writer"`
	First  int64   `json:"first"` // of its last write, so that a late duplicate has no effect
}

// CancelWrite ends an unfinished write, whose retries are rejected from then on.
type CancelWrite struct {
	Table    TableID `json:"table"`
	Writer   string  `json:"writer"`
	Sequence int64   `json:"sequence"`
}

// Kind implements Command.
func (CancelWrite) Kind() Kind  { return KindCancelWrite }
func (ForgetWriter) Kind() Kind { return KindForgetWriter }
func (BeginWrite) Kind() Kind   { return KindBeginWrite }
func (FinishWrite) Kind() Kind  { return KindFinishWrite }

func (cmd BeginWrite) apply(c *change) Result {
	table, ok := c.view().TableByID(cmd.Table)
	switch {
	case !ok:
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	case cmd.Terms != "" && cmd.Terms != c.view().WriteTerms(table):
		return reject(Stale, "table %s has changed in the meantime", table.Name)
	case c.now < c.view().WritesHeld:
		return reject(NotReady, "a backup is holding direct writes back")
	case cmd.Writer == "" || len(cmd.Writer) > nameMax || cmd.Sequence < 0 || cmd.Rows < 0:
		return reject(Malformed, "write %d of %q with %d rows", cmd.Sequence, cmd.Writer, cmd.Rows)
	}

	// A writer's requests run one at a time, with increasing sequence numbers. A last write without
	// a timestamp is still unfinished.
	writer := table.Writer(cmd.Writer)
	last, wrote := writer.Last()
	outOfTurn := wrote && (cmd.Sequence <= last.Sequence || last.Timestamp == 0)
	if writer.Closed || outOfTurn || (!wrote && table.FullOfWriters()) {
		return reject(Conflict, "write %d of %s cannot begin", cmd.Sequence, cmd.Writer)
	}

	// A new writer may take over the ledger name of a forgotten one. That comes before the offsets
	// are chosen, because they must then continue after that writer's.
	if !slices.ContainsFunc(table.Writers, func(o Writer) bool { return o.Name == writer.Name }) {
		writer = table.newWriter(writer.Name)
	}

	// Offsets follow the clock. A catalog recovered from an older replica must not reuse offsets
	// that ledgers have seen, or the rows would be dropped as duplicates.
	write := Write{Sequence: cmd.Sequence, Sum: cmd.Sum, Rows: cmd.Rows, First: max(last.First+last.Rows, writer.Next, int64(c.now))}
	writer.Writes = append(slices.Clone(writer.Writes[max(0, len(writer.Writes)-WritesKept+1):]), write)

	// The catalog is saved in full, so only the last write keeps the positions of its rejected
	// rows.
	if rejected := last.Rejected; rejected != nil {
		writer.Writes[len(writer.Writes)-2].Rejected = &RejectedRows{Count: rejected.Count, ByCondition: rejected.ByCondition}
	}

	if cmd.Deletes {
		writer.Deleted += cmd.Rows
	} else {
		writer.Written += cmd.Rows
	}
	return c.withWriter(table, writer)
}

// newWriter returns a writer that fills a vacancy, or else has a ledger name that no other has.
func (t *Table) newWriter(name string) Writer {
	w := Writer{}
	if i := slices.IndexFunc(t.Writers, Writer.vacant); i >= 0 {
		w = t.Writers[i]
	} else if slices.ContainsFunc(t.Writers, func(o Writer) bool { return o.Ledger == name }) {
		w.Ledger = fmt.Sprint(name, vacantMark, len(t.Writers)) // the list never shrinks
	}
	w.Name = name
	return w
}

func (cmd ForgetWriter) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	}
	w := t.Writer(cmd.Writer)
	if last, _ := w.Last(); last.First != cmd.First || w.withoutWrites().Next == 0 {
		return c.unchanged()
	}
	w = w.withoutWrites()
	w.Ledger = cmp.Or(w.Ledger, w.Name)
	w.Name = vacantMark + w.Ledger
	return c.withWriter(t, w)
}

func (cmd FinishWrite) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	}
	w := t.Writer(cmd.Writer)
	last, wrote := w.Last()
	if !wrote || last.Sequence != cmd.Sequence || last.Timestamp != 0 || (cmd.First != 0 && cmd.First != last.First) {
		return c.unchanged()
	}
	last.Timestamp = cmd.Timestamp
	last.Ignored = cmd.Ignored
	last.Rejected = cmd.Rejected
	if last.Timestamp <= 0 { // no tablet received a row
		last.Timestamp = c.now
	}
	w.Writes = append(slices.Clone(w.Writes[:len(w.Writes)-1]), last)
	return c.withWriter(t, w)
}

func (cmd CancelWrite) apply(c *change) Result {
	t, ok := c.view().TableByID(cmd.Table)
	if !ok {
		return reject(TableNotFound, "there is no table with id %d", cmd.Table)
	}
	w := t.Writer(cmd.Writer)
	last, unfinished := w.Unfinished()
	if !unfinished || last.Sequence != cmd.Sequence {
		return reject(Stale, "sequence %d of source %s has ended", cmd.Sequence, cmd.Writer)
	}
	last.Timestamp, last.Cancelled = c.now, true
	w.Writes = append(slices.Clone(w.Writes[:len(w.Writes)-1]), last)
	return c.withWriter(t, w)
}

// withWriter returns a copy of the table with w as the most recent writer.
func (t *Table) withWriter(w Writer) *Table {
	next := *t
	ledger := cmp.Or(w.Ledger, w.Name)
	replaced := func(o Writer) bool { return cmp.Or(o.Ledger, o.Name) == ledger }
	next.Writers = append(slices.DeleteFunc(slices.Clone(t.Writers), replaced), w)
	if i := len(next.Writers) - activeWriters - 1; i >= 0 {
		writes := next.Writers[i].Writes
		next.Writers[i].Writes = slices.Clone(writes[max(0, len(writes)-1):])
	}
	return &next
}

// withoutWrites returns a copy of the table without its recorded requests. A recovered tablet may
// have lost their rows, so a repeated request must be written, not deduplicated.
func (t *Table) withoutWrites() *Table {
	next := *t
	next.Writers = slices.Clone(t.Writers)
	for i, w := range next.Writers {
		next.Writers[i] = w.withoutWrites()
	}
	return &next
}
