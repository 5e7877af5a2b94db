package read

// Registers reads, so that their tables keep the history that they need.

import (
	"context"
	"io"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/readers"
	"nyala/connector/read/query"
	"nyala/store/batch"
)

// deliveryTime is how long a resumable scan still holds its table after its last row. The connection may
// break before the client has received that row.
const deliveryTime = 30 * time.Second

// heldStream is a stream that holds its table. The node that coordinates a read does that, because only it
// knows the client, and whether further tablets follow.
type heldStream struct {
	query.Stream
	read *readers.Read // nil once it has ended
	// The hold outlasts the stream by pause, which becomes pauseAtEnd after the last row.
	pause, pauseAtEnd time.Duration

	hasClient bool // its last rows may wait in a buffer until Close
}

// holdTable registers a read of a table. The caller sets the Stream, or ends the read.
func (r *Reader) holdTable(ctx context.Context, s *Settled, q query.Request, to response) *heldStream {
	at := s.Timestamp
	for _, p := range s.promises {
		at = p.readAt(at)
	}
	what, h := "a scan", &heldStream{hasClient: to.format != ""}
	switch {
	case to.format == "":
		what = "a read"
	case to.position != nil && !to.position.hasAt:
		h.pause, h.pauseAtEnd = readers.PauseMax, deliveryTime
	case q.At != 0 || q.Cursor != "": // other requests may follow with the same timestamp
		h.pause, h.pauseAtEnd = readers.PauseMax, readers.PauseMax
	}
	if to.format == "batches" && q.Tablet != 0 {
		what = "an export"
	}
	h.read = r.Readers.Begin(ctx, what, s.Table.ID, at)
	return h
}

// openHeld is openTablet for a read of only that tablet.
func (r *Reader) openHeld(ctx context.Context, id catalog.TabletID, scan tabletScan) (_ query.Stream, err error) {
	h := &heldStream{}
	if t, ok := r.Node.Catalog().Tablet(id); ok {
		h.read = r.Readers.Begin(ctx, "a read", t.Table, scan.at)
	}
	scan.held = true
	if h.Stream, err = r.openTablet(ctx, id, scan); err != nil {
		h.end()
		return nil, err
	}
	return h, nil
}

// Next implements query.Stream.
func (h *heldStream) Next() (*batch.Batch, error) {
	b, err := h.Stream.Next()
	if err == io.EOF {
		h.pause = h.pauseAtEnd
	}
	if err != nil && !h.hasClient { // like the streams of the tablets, it need not be closed after its end
		h.end()
	}
	return b, err
}

// Close implements query.Stream.
func (h *heldStream) Close() error {
	h.end()
	return h.Stream.Close()
}

func (h *heldStream) end() {
	h.read.End(h.pause)
	h.read = nil
}
