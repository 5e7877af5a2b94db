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

// outgrew reports whether a chunk's rows are much larger than its records. Such a chunk ends early,
// and the next one starts only after it is decided.
func (d *converter) outgrew(counted int64) bool { return d.Expanded() > 4*counted+freeExpansion }

// finalizeExpansion releases what a decoded chunk has reserved in vain, and sizes the next
// reservation.
func (w *worker) finalizeExpansion(c *chunk) {
	expanded := w.converter.Expanded()
	c.reserved = expandedCopies * min(w.reserves, expanded)
	if unused := expandedCopies*w.reserves - c.reserved; unused > 0 {
		w.session.options.Host.Release(unused)
	}
	w.reserves = max(w.converter.Wanted(), min(w.reserves, 2*expanded))
}
