package ingest

// Memory for rows that are larger than their records: batches, generated JSON, constants and defaults.
//
// The size is known only during decoding, and a worker that waited for memory then would hold some
// already, which can deadlock. So decoding stops at what the chunk has reserved. The chunk ends before
// that record, and the next one reserves enough for it from the start. A worker keeps reserving what
// its last chunk needed, so a steady stream is decoded once.

const (
	// freeExpansion is what a chunk may expand by without a reservation, besides its records' charge.
	freeExpansion = 64 << 10
	// expandedCopies counts where a row is at one time: in a chunk, in a block and in an entry.
	expandedCopies = 3
)

// outgrown is the outcome for a record whose rows exceed the reservation. It decides nothing.
var outgrown rejection

// expansion counts the bytes by which a chunk's rows exceed its records.
type expansion struct {
	expanded int64
	allowed  int64 // 0 means no limit: other readers than workers convert few records at a time
	wanted   int64 // set along with outgrown
}

// exceeds reports whether n more bytes are too many. all is their estimate for the complete record.
// The margin bounds the attempts if that is too low.
func (e *expansion) exceeds(n, all int64) bool {
	if e.allowed == 0 || e.expanded+n <= e.allowed {
		return false
	}
	e.wanted = (e.expanded + max(n, all)) * 5 / 4
	return true
}

// outgrew reports whether a chunk's rows are much larger than its records. Such a chunk ends early,
// and the next one starts only after it is decided.
func (e *expansion) outgrew(counted int64) bool { return e.expanded > 4*counted+freeExpansion }

// finalizeExpansion releases what a decoded chunk has reserved in vain, and sizes the next
// reservation.
func (w *worker) finalizeExpansion(c *chunk) {
	e := &w.converter.expansion
	c.reserved = expandedCopies * min(w.reserves, e.expanded)
	if unused := expandedCopies*w.reserves - c.reserved; unused > 0 {
		w.session.options.Release(unused)
	}
	w.reserves = max(e.wanted, min(w.reserves, 2*e.expanded))
}
