package write

// The views of the catalog from which a request starts, and commands to the catalog.

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/internal/wait"
)

// basis is the view with which one attempt decodes and routes a request. It never changes.
type basis struct {
	view  *catalog.Snapshot
	table *catalog.Table
	// confirmed means that the view has everything that was committed before the request arrived.
	// Otherwise it is the node's own view, which may be stale.
	confirmed bool
}

var errUnconfirmed = errors.New("write: the request needs the current catalog")

// localBasis returns this node's view, or false if a request cannot start from it.
func (s *Server) localBasis(q *request) (basis, bool) {
	if s.View == nil || q.dry {
		return basis{}, false
	}
	view := s.View()
	if view == nil {
		return basis{}, false
	}
	t, err := userTable(view, q.table)
	if err != nil || q.source == "" && t.Lease.State != catalog.LeaseGranted {
		return basis{}, false
	}
	writer := t.Writer(q.source)
	if _, repeated := writer.Find(q.sequence); repeated {
		return basis{}, false
	}
	if _, wrote := writer.Last(); !wrote && strings.HasPrefix(q.source, temporaryMark) { // see freeAbandoned
		return basis{}, false
	}
	return basis{view: view, table: t}, true
}

// catalogLimit is how long a request waits for the catalog before it has written anything.
const catalogLimit = 20 * time.Second

// current returns a catalog with everything committed before the call.
func (s *Server) current(ctx context.Context) (*catalog.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, catalogLimit)
	defer cancel()
	return s.Barrier(ctx, s.Now().UnixMicro())
}

// table returns the current definition of a writable table.
func (s *Server) table(ctx context.Context, name string) (*catalog.Snapshot, *catalog.Table, error) {
	view, err := s.current(ctx)
	if err != nil {
		return nil, nil, err
	}
	t, err := userTable(view, name)
	return view, t, err
}

func userTable(view *catalog.Snapshot, name string) (*catalog.Table, error) {
	t, ok := view.Table(name)
	if !ok {
		return nil, web.NoTable(name)
	}
	if strings.HasPrefix(name, "nyala.") {
		return nil, web.Errorf(http.StatusBadRequest, "system_table", "%s is a system table: only nyala writes to it", name)
	}
	return t, nil
}

// commit proposes a command until it gets a result. A rejection may apply to a duplicate proposal,
// so only the catalog's state counts.
func (s *Server) commit(ctx context.Context, c catalog.Command) (view *catalog.Snapshot, err error) {
	err = wait.Retry(ctx, 20*time.Millisecond, time.Second, func() (err error) {
		view, err = s.Propose(ctx, c)
		if no := (*catalog.RefusedError)(nil); errors.As(err, &no) && no.Code != catalog.NotReady { // a hold is retried
			view, err = s.Barrier(ctx, s.Now().UnixMicro())
		}
		return err
	})
	return view, err
}
