package write

// Lists and deletes sources.

import (
	"context"
	"net/http"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
)

// A temporary source belongs to one client process, which deletes it when it closes its writer.
const (
	temporaryMark = "~"
	// abandonedAfter exceeds the hour for which a client may resend a batch.
	abandonedAfter = 2 * time.Hour
)

// freeAbandoned precedes a write. If that adds a source, it deletes the oldest temporary one that
// has been idle for long, whose slot the new source takes. So crashed clients cannot fill the table's
// list. A client that was merely idle continues, because a new source accepts any sequence number.
// An interrupted write stays, so that the status still shows it.
func (s *Server) freeAbandoned(ctx context.Context, t *catalog.Table, source string) (freed bool) {
	if _, wrote := t.Writer(source).Last(); wrote {
		return false
	}
	before := catalog.Micros(s.Timestamp().Add(-abandonedAfter).UnixMicro())
	for _, w := range t.Writers {
		last, _ := w.Last()
		_, unfinished := w.Unfinished()
		if strings.HasPrefix(w.Name, temporaryMark) && !unfinished && last.Timestamp < before {
			// It has no effect if the source has written since. After a failure, the next new source tries again.
			_, err := s.Propose(ctx, catalog.ForgetWriter{Table: t.ID, Writer: w.Name, First: last.First})
			return err == nil
		}
	}
	return false
}

// ServeSource responds with a source's most recent writes.
func (s *Server) ServeSource(w http.ResponseWriter, r *http.Request) error {
	_, t, err := s.table(r.Context(), r.PathValue("table"))
	if err != nil {
		return err
	}
	writer := t.Writer(r.PathValue("source"))
	out := api.WriteSource{Writes: []api.Written{}}
	for _, k := range writer.Writes {
		out.Writes = append(out.Writes, answerOf(t.Name, writer.Name, k))
	}
	return web.WriteJSON(w, out)
}

// ServeForget deletes a source. One that does not exist is not an error, so that a retry succeeds.
func (s *Server) ServeForget(w http.ResponseWriter, r *http.Request) error {
	name := r.PathValue("source")
	if err := checkSource(name); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(r.Context(), catalogLimit)
	defer cancel()
	_, t, err := s.table(ctx, r.PathValue("table"))
	if err != nil {
		return err
	}
	last, _ := t.Writer(name).Last()
	view, err := s.commit(ctx, catalog.ForgetWriter{Table: t.ID, Writer: name, First: last.First})
	if err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "the source may still exist, try again: %v", err)
	}
	now, ok := view.Table(t.Name)
	if !ok {
		return web.NoTable(t.Name)
	}
	if _, wrote := now.Writer(name).Last(); wrote {
		return web.Errorf(http.StatusServiceUnavailable, "busy", "source %s or its table changed meanwhile: try again", name)
	}
	return web.WriteJSON(w, api.WriteSource{Writes: []api.Written{}})
}

// positionOf returns the next sequence number of a source that numbers each request by its first row.
func positionOf(w catalog.Writer) int64 {
	last, wrote := w.Last()
	if !wrote {
		return 0
	}
	return last.Sequence + max(last.Rows, 1)
}
