package live

// Server, and what it asks of all nodes.

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"runtime"
	"sync"
	"time"

	"github.com/cenkalti/backoff/v4"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/connector/wait"
	"nyala/connector/web"
	"nyala/store"
	"nyala/store/rowset"
	"nyala/store/schema"
)

const (
	keptFor   = 10 * time.Minute // the files that a snapshot names stay readable for so long
	keepEvery = 10 * time.Second // a node tells the others of a table's readers so often at most
	patience  = 25 * time.Second // of a request for leaders and replicas; DuckDB gives up after 30 s
	askLimit  = 10 * time.Second // for another node's answer; then the next one is asked
)

// The routes that nodes have for each other.
const (
	ListingPath = "/internal/v1/live/listing"
	PiecePath   = "/internal/v1/live/piece"
	KeepPath    = "/internal/v1/live/keep"
)

// Server answers engines. Any number of goroutines may use it.
type Server struct {
	// Clock is set before the first request; nil: timestamps are times of day.
	Clock Clock

	reader   *read.Reader
	tablets  *store.Manager
	files    *cache               // the made bytes of data and delete files, by digest
	metadata *cache               // manifests, their lists and table metadata, by digest
	facts    *cache               // what manifests say of files and of sleeping tablets, and the latest snapshots
	encoders chan *rowset.Encoder // those that are free. There are few: ingestion needs the other cores
	tickets  *tickets
	topics   topics
	mu       struct {
		sync.Mutex
		told map[string]time.Time // when the other nodes were last told to keep a table's files
	}
}

// Clock converts between the cluster's timestamps and times of day, in microseconds since 1970. They
// differ after a wrong clock, and engines choose snapshots by the time of day.
type Clock interface {
	TimeOf(timestamp int64) int64
	TimestampAt(t int64) (timestamp int64, ok bool)
}

// New makes a Server for the node that has these tablets.
func New(reader *read.Reader, tablets *store.Manager) *Server {
	b := reader.Budget
	s := &Server{
		reader: reader, tablets: tablets, tickets: newTickets(), encoders: make(chan *rowset.Encoder, max(1, runtime.GOMAXPROCS(0)/4)),
		files: newCache(b.Limit()/20, b), metadata: newCache(b.Limit()/64, b), facts: newCache(b.Limit()/32, b),
	}
	for range cap(s.encoders) {
		s.encoders <- &rowset.Encoder{}
	}
	s.mu.told = map[string]time.Time{}
	return s
}

// keep has all nodes keep the files of a table, so that a query outlives the replica that listed them.
func (s *Server) keep(table string) {
	s.mu.Lock()
	due := time.Since(s.mu.told[table]) >= keepEvery
	if due {
		s.mu.told[table] = time.Now()
	}
	s.mu.Unlock()
	if !due {
		return
	}
	s.tablets.KeepFiles(table, keptFor+keepEvery)
	for _, node := range s.otherNodes() {
		s.reader.Go(func(ctx context.Context) {
			err := s.ask(ctx, node, KeepPath, url.Values{"table": {table}}, func(*http.Response) error { return nil })
			if err != nil { // it is told again while engines read
				s.reader.Logger.Debug("node not told to keep files", "peer", node.Name, "table", table, "error", err)
			}
		})
	}
}

// ServeKeep answers keep of other nodes.
func (s *Server) ServeKeep(_ http.ResponseWriter, r *http.Request) error {
	s.tablets.KeepFiles(r.URL.Query().Get("table"), keptFor+keepEvery)
	return nil
}

func (s *Server) otherNodes() (nodes []*catalog.Node) {
	for _, node := range s.reader.Node.Catalog().Nodes {
		if node.Name != s.reader.Member.Node {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// ask has use read the answer of another node.
func (s *Server) ask(ctx context.Context, node *catalog.Node, path string, query url.Values, use func(*http.Response) error) error {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	res, err := s.reader.Node.Ask(ctx, node, path, query)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	return use(res)
}

// tableOf finds the table of an object, and the version of its schema that the object has.
func (s *Server) tableOf(n name) (*catalog.Table, *schema.Schema, error) {
	view := s.reader.Node.Catalog()
	t, ok := view.TableByID(n.table)
	if !ok && n.table < view.NextTable {
		return nil, nil, errGone
	}
	if !ok || t.Schema.Version < n.version {
		return nil, nil, s.behind()
	}
	return t, t.Schema.At(n.version), nil
}

var errGone = web.Errorf(http.StatusNotFound, "file_gone",
	"this file of a snapshot is not kept any more: load the table again, and run the query again")

func (s *Server) behind() error {
	return web.Errorf(http.StatusServiceUnavailable, "replica_behind", "node %s has no replica, or is still catching up", s.reader.Member.Node)
}

// statusOf is the HTTP status of an error.
func statusOf(err error) int {
	var known *web.Error
	switch {
	case errors.As(err, &known):
		return known.Status
	case errors.Is(err, store.ErrTooOld):
		return http.StatusBadRequest
	}
	return http.StatusServiceUnavailable
}

// patiently tries again while the fault is the cluster's. Few engines do that by themselves.
func patiently(ctx context.Context, try func(context.Context) error) (last error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_ = wait.Retry(ctx, 20*time.Millisecond, 500*time.Millisecond, func() error { // last says more than "deadline exceeded"
		err := try(ctx)
		if err == nil || last == nil || ctx.Err() == nil {
			last = err
		}
		if err != nil && statusOf(err) < http.StatusInternalServerError {
			return backoff.Permanent(err)
		}
		return err
	})
	return last
}
