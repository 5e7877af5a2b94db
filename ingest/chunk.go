package ingest

// Chunks: decoded rows on their way into entries.

import (
	"sync/atomic"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// chunk is a run of a source's records, decoded, on its way into the entries of several tablets.
// Its offsets are decided together, when the last of its pieces is. So the tracker sees a few
// ranges a second instead of every row, and a watermark waits for the slowest tablet of a chunk.
//
// The worker fills a chunk, then hands out its pieces. Nobody changes its rows until the last piece
// is released, which returns their memory to the pool. An entry copies the rows, so no reader of an
// entry depends on a chunk.
type chunk struct {
	*decoded               // its rows until they are in blocks; then nil
	blocks   *tabletBlocks // its rows on their way to the tablets

	owner           *owner
	parent          *chunk // of a chunk of dead letters: the chunk that waits for it
	schema          *schema.Schema
	settingsVersion uint32 // under which its rows were made
	// its entries only note how far the source has come, and its rows have no origin
	noted     bool
	truncates bool        // it is one record, which deletes the rows of its scope
	scope     batch.Scope // of a truncation
	keeps     bool        // some of its rows keep values of the rows that they replace

	span   offsets.Range // the offsets it decides
	first  int64         // offset of its first record; far above span.First after an offset jump
	count  int           // rows
	newest int64         // milliseconds: the latest timestamp of its records
	// milliseconds: the earliest timestamp of its records, 0 of none
	oldest             int64
	bytes              int64 // of records; held of the memory budget until it is decided
	deadLetters        int   // records that became dead letters
	late               int   // records that were left out because their range was dropped
	reachedWhenDecided Point // with a parent: the step that is reached when it is decided

	pending   atomic.Int32  // pieces not released yet, plus one until all are handed out
	abandoned atomic.Bool   // a piece was not applied, so the offsets are not decided
	released  chan struct{} // closed with the last piece; nil: the worker does not wait for that
}

// piece is the rows of a chunk that go to one tablet.
type piece struct {
	chunk *chunk
	block int // position in the chunk's blocks
	rows  int
	lane  *lane // nil: the rows have no origin
	after int64 // where the lane's piece before it ended
	bytes int
}

// lane is an owner's stream of segments to one tablet. A segment is derived from a chain of
// pieces, each of which names the end of the one before. So it cannot cover a piece that was lost.
type lane struct {
	owner   *owner
	next    int64 // where the last acknowledged segment ended; owned by the tablet's queue
	checked int64 // scratch of checkChains
	queued  int64 // where the last queued piece ended; owned by the worker
}

// release gives a piece back. decided says that its rows were applied.
func (c *chunk) release(decided bool) {
	if !decided {
		c.abandoned.Store(true)
	}
	if c.pending.Add(-1) > 0 {
		return
	}
	if decided = !c.abandoned.Load(); c.parent != nil {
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

// seal ends the appending of rows.
func (c *chunk) seal() {
	c.view = c.rows.View()
	c.count, c.keeps = c.view.Rows, c.view.Keeps()
}

// endsAfter tells whether the chunk takes no more records than the n that it has.
func (c *chunk) endsAfter(n int) bool {
	return c.truncates || n%keepingRowsMax == 0 && c.rows.Keeps()
}
