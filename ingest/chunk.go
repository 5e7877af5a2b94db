package ingest

// Chunks: decoded rows that are waiting to be applied.

import (
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/fetch"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// chunk is a decoded run of a source's records, whose rows are sent to several tablets. Its offsets
// are decided together, when its last piece is. The tracker therefore sees a few ranges per second
// instead of every row, and the watermark waits for the chunk's slowest tablet.
//
// The worker fills a chunk and then queues its pieces. The rows are immutable until the last piece
// is released, which returns their memory to the pool. An entry copies its rows, so it does not
// reference the chunk.
type chunk struct {
	*decoded               // its rows; nil once they are copied into blocks
	blocks   *tabletBlocks // its rows, grouped by tablet
	held     []*kgo.Record // its records, if a tablet may still reject one (deadletter_overflow.go)

	owner           *owner
	parent          *chunk // for a chunk of dead letters: the chunk that waits for it
	schema          *schema.Schema
	settingsVersion uint32 // the version that its rows were decoded with
	// its entries only record the source's progress, and its rows have no origin
	noted     bool
	truncates bool        // it is a single record that deletes the rows in scope
	scope     batch.Scope // set if truncates
	keeps     bool        // some of its rows keep values of the rows that they replace
	grows     bool        // the result of mayGrow when the chunk was sealed
	packs     bool        // its entries may have packed text columns
	omits     bool        // its entries may lack columns

	expiryColumn schema.ColumnID // its rows have bounds for this column; 0 if they have none
	replays      bool            // batch.Expiry.Late
	overflows    int64           // owner.overflows when the bounds were computed

	span   offsets.Range // the offsets it decides
	first  int64         // offset of its first record; far after span.First if offsets jumped
	count  int           // rows
	newest int64         // latest record timestamp, in milliseconds
	// earliest record timestamp, in milliseconds; 0 if there is none
	oldest             int64
	bytes              int64 // size of its records, charged to the memory budget until it is decided
	reserved           int64 // charged likewise, for the expansion of its rows
	late               int   // records skipped because their range was dropped
	reachedWhenDecided Point // if it has a parent: the failpoint reached when it is decided

	pending   atomic.Int32  // unreleased pieces, plus one until all are queued
	abandoned atomic.Bool   // a piece was not applied, so the offsets are not decided
	released  chan struct{} // closed when the last piece is released; nil if the worker does not wait
}

// piece is the part of a chunk that belongs to one tablet.
type piece struct {
	chunk     *chunk
	block     int // index in the chunk's blocks
	rows      int
	lane      *lane // nil: the rows have no origin
	after     int64 // where the lane's previous piece ended
	bytes     int
	scattered bool // its chunk has rows for many tablets
	lingers   bool // it may wait for later pieces
	ticks     bool // it waits for the Sender's tick; set by send
}

// lane is an owner's stream of segments to one tablet. A segment is derived from a chain of pieces,
// each of which records where its predecessor ended, so it cannot cover a lost piece.
type lane struct {
	owner   *owner
	next    int64 // where the last acknowledged segment ended; owned by the tablet's queue
	checked int64 // scratch space for checkChains
	queued  int64 // where the last queued piece ended; owned by the worker
}

// release releases one piece. decided is true if its rows were applied.
func (c *chunk) release(decided bool) {
	if !decided {
		c.abandoned.Store(true)
	}
	if c.pending.Add(-1) > 0 {
		return
	}
	decided = !c.abandoned.Load()
	if c.parent != nil {
		if decided {
			c.owner.session.options.reached(c.reachedWhenDecided)
		}
		c.parent.release(decided)
	} else {
		c.owner.finish(c, decided)
	}
	if c.released != nil {
		close(c.released)
	}
	c.free()
	fetch.Recycle(c.held)
	c.held = nil
	if b := c.blocks; b != nil && b.pool != nil {
		c.blocks = nil
		b.pool.putBlocks(b)
	}
}

// free returns the memory of decoded rows to the pool.
func (c *chunk) free() {
	if d := c.decoded; d != nil && d.pool != nil {
		d.pool.put(d)
	}
	c.decoded = nil
}

// seal marks the chunk's rows as complete.
func (c *chunk) seal() { c.sealAs(c.rows.View()) }

// sealSparse is seal for rows whose entries need not store their nulls, or the columns that they lack.
func (c *chunk) sealSparse() {
	c.omits = true
	c.sealAs(c.rows.SparseView())
}

// encode builds an entry from rows that have the chunk's columns.
func (c *chunk) encode(w *batch.Write) []byte {
	if c.omits {
		w.OmitAbsent(c.schema)
	}
	return batch.AppendWrite(nil, w)
}

// sealAs is seal with a given view of the rows.
func (c *chunk) sealAs(view batch.Batch) {
	c.view = view
	c.count = view.Rows
	c.keeps = view.Keeps()
	c.grows = c.mayGrow()
}

// expansionMax bounds how much larger than its entry a batch is once a scan has made it dense.
const expansionMax = 8

// entryBytes returns the size of the sealed rows, as it counts towards SenderOptions.EntryBytes.
func (c *chunk) entryBytes() (n int) {
	for i := range c.view.Columns {
		n += c.view.Columns[i].Size()
	}
	return max(n, c.rows.Bytes()/expansionMax)
}

// endsAfter reports whether the chunk must end after its current n records.
func (c *chunk) endsAfter(n int) bool {
	return c.truncates || (n%keepingRowsMax == 0 && c.mayGrow())
}

// mayGrow reports whether keepingRowsMax applies to the rows so far. Two kinds of merged column do not count
// when they are kept: one of fixed width cannot grow, and one with By may keep its stored value whether or not
// a row has its own.
func (c *chunk) mayGrow() bool {
	for i := range c.rows.Columns {
		if !c.rows.Columns[i].Keeps() {
			continue
		}
		if column := &c.schema.Columns[i]; column.Merge == "" || (column.By == "" && column.Type.Layout() == schema.Bytes) {
			return true
		}
	}
	return false
}
