package write

// The steps of a write, and its response.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/schematag"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Options are a Server's dependencies on its node.
type Options struct {
	Context context.Context // ends when the node stops; nil means never
	Self    catalog.Member
	Tables  func() []configs.Table
	Now     func() time.Time
	// Timestamp is the clock of writes, which follows a jump of Now only later; nil means Now.
	Timestamp func() time.Time
	// Barrier returns a catalog with everything committed before the call.
	Barrier func(ctx context.Context, at int64) (*catalog.Snapshot, error)
	// View returns the node's own catalog, or nil if Barrier is likely to fail. If View is nil, every
	// request waits for Barrier first.
	View func() *catalog.Snapshot
	// Propose runs a command, and returns a catalog that includes its effect.
	Propose func(context.Context, catalog.Command) (*catalog.Snapshot, error)
	// Writer returns a writer for the tables of a snapshot, never for later tables with the same
	// names.
	Writer      func(*catalog.Snapshot) ingest.TableWriter
	Acquire     func(ctx context.Context, bytes int64) error
	Release     func(bytes int64)
	MemoryBytes int64         // of the node
	DiskFull    func() string // why Acquire waits for disk space, or ""; may be nil
}

// Server handles a node's direct writes.
type Server struct {
	Options
	slots    chan struct{} // one element for each request being decoded or written
	small    chan struct{} // the same for bodies of one chunk, which hold it only until their rows are in the budget
	bodies   *bodies
	puts     ingest.Putter
	decoders decoders
	leasing  atomic.Bool // a put is requesting a lease
}

const (
	memoryPerSlot = 512 << 20 // node memory per concurrent request
	slotsMax      = 16
	requestBytes  = 32 << 10 // memory of a request apart from its rows
)

// New creates a Server.
func New(o Options) *Server {
	o.Context = cmp.Or(o.Context, context.Background())
	if o.Timestamp == nil {
		o.Timestamp = o.Now
	}
	slots, sender := min(max(o.MemoryBytes/memoryPerSlot, 1), slotsMax), sha256.Sum256([]byte(o.Self.String()))
	return &Server{Options: o, slots: make(chan struct{}, slots), small: make(chan struct{}, slots), bodies: newBodies(o.MemoryBytes),
		puts: ingest.Putter{Context: o.Context, Sender: offsets.TopicID(sender[:])}}
}

// ServeRows writes the rows of a request.
func (s *Server) ServeRows(w http.ResponseWriter, r *http.Request) error {
	q, err := parseRequest(r)
	if err != nil {
		return err
	}
	body := &upload{from: s.bodies}
	defer body.release()
	if err := receiveBody(w, r, body); err != nil {
		return err
	}
	ctx, p := watchProgress(s.Context, r.Context())
	defer p.stop()
	slots, take := s.slots, sync.OnceValue(func() error { return q.takeBody(r, body) })
	if len(body.chunks) == 1 { // a larger body is not kept for a second attempt
		slots = s.small
		if on := s.localBasis(q); on != nil {
			if err := s.attempt(ctx, w, q, p, on, slots, take); err == nil || !on.unconfirmed || ctx.Err() != nil {
				return err
			}
		}
	}
	view, t, err := s.table(ctx, q.table)
	if err == nil && q.source != "" && !q.dry {
		if freed := s.freeAbandoned(ctx, t, q.source); freed {
			view, t, err = s.table(ctx, q.table)
		}
	}
	if err != nil {
		return err
	}
	return s.attempt(ctx, w, q, p, &basis{view: view, table: t}, slots, take)
}

// attempt serves a request with one view. It calls takeBody when it has one of the slots.
func (s *Server) attempt(ctx context.Context, w http.ResponseWriter, q *request, p *progress, on *basis, slots chan struct{},
	takeBody func() error) error {
	view, t := on.view, on.table
	select {
	case slots <- struct{}{}:
	case <-ctx.Done():
		return web.Errorf(http.StatusServiceUnavailable, "busy", "the node is busy with %d other writes: send the request again",
			cap(slots))
	}
	p.timer.Reset(stallLimit)
	leave := sync.OnceFunc(func() { <-slots })
	defer leave()
	if err := takeBody(); err != nil {
		return err
	}
	done, err := s.write(ctx, q, p, on, func() {
		if slots == s.small {
			leave()
		}
	})
	if err != nil {
		return p.explain(ctx, q, err)
	}
	if !q.dry {
		w.Header().Set(api.TimestampHeader, strconv.FormatInt(int64(done.Timestamp), 10))
		w.Header().Set(api.RepeatedHeader, strconv.FormatBool(done.repeated))
	}
	if err := done.rejection(q, t.Schema); err != nil {
		return err
	}
	answer := answerOf(q.table, q.source, done.Write)
	if q.clause.Returning {
		return done.writeReturned(w, answer)
	}
	var warnings []string
	if q.dry && q.op != batch.Delete && (q.op != batch.Update || t.Schema.CellVersionsColumn() >= 0) {
		u := view.Unrecoverable(t, view.Cluster, catalog.Micros(s.Now().UnixMicro()))
		warnings = u.InputWarnings(0)
	}
	if warning := q.overwriteWarning(t.Schema); warning != "" {
		warnings = append(warnings, warning)
	}
	answer.Warning = strings.Join(warnings, "; ")
	return web.WriteJSON(w, answer)
}

func answerOf(table, source string, k catalog.Write) api.Written {
	if k.Cancelled {
		k.Timestamp = 0 // it is incomplete
	}
	out := api.Written{Table: table, Source: source, Sequence: k.Sequence, Rows: k.Rows, Timestamp: int64(k.Timestamp), Ignored: k.Ignored}
	if k.Rejected != nil {
		out.Rejected = k.Rejected.Count
	}
	return out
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

// write executes the steps of a request. It calls budgeted when the rows are in the node's budget.
func (s *Server) write(ctx context.Context, q *request, p *progress, on *basis, budgeted func()) (outcome, error) {
	view, t := on.view, on.table
	k, begun, err := q.lookUpWrite(t)
	if err != nil || k.Timestamp != 0 {
		return outcome{Write: k, repeated: true}, err
	}
	if err := checkWritable(view, t, begun); err != nil {
		return outcome{}, err
	}
	writer := p.watch(s.Writer(view))
	layout, err := writer.Router.Layout(q.table)
	if err != nil {
		return outcome{}, web.NoTable(q.table)
	}
	b, err := s.rowsOf(q, view, layout.Schema, begun)
	// A started write must be finished, even if its ranges have been dropped since.
	needsRanges := !begun && (q.op == batch.Insert || q.op == batch.Upsert || q.op == batch.Merge)
	if err == nil && needsRanges {
		err = s.checkRanges(t, b)
	}
	if err == nil && !begun && q.op != batch.Delete && view.Supports(catalog.FeatureExpiryInApply) {
		err = s.checkExpiry(t.Name, layout.Schema, b)
	}
	if err != nil {
		return outcome{}, err
	}
	k.Rows = int64(b.rows.Rows())
	if q.dry {
		return outcome{Write: k}, nil
	}
	// A put that waited would outlast its client, which then could not know that it may send it again.
	if q.source == "" && s.DiskFull != nil && s.DiskFull() != "" {
		return outcome{}, errors.New(s.DiskFull())
	}
	var only catalog.Partition
	if !on.unconfirmed {
		q.body = nil
	} else if only, err = b.onlyRange(t); err != nil {
		return outcome{}, err
	}
	if q.source == "" && t.Provenance.Puts != catalog.Written {
		if err := s.notePuts(ctx, t); err != nil {
			return outcome{}, err
		}
	}
	held := int64(b.rows.Capacity()+len(q.body)) + requestBytes
	if err := s.Acquire(ctx, held); err != nil {
		return outcome{}, err
	}
	defer s.Release(held)
	budgeted()
	if q.op == batch.Delete && b.hasVersions(layout.Schema) {
		if layout, err = createRanges(ctx, &writer, q.table, layout, s.withinBounds(t, b, layout.Schema.Columns)); err != nil {
			return outcome{}, err
		}
	}
	rows, err := writer.Place(ctx, q.table, layout, b.rows, q.op)
	if err == nil && needsRanges {
		err = b.rejectUnplaced(t.Schema, rows)
	}
	if err != nil {
		return outcome{}, err
	}
	if q.clause != (batch.Clause{}) {
		rows.Qualify(q.clause)
	}
	if q.source != "" {
		return s.writeOfSource(ctx, q, on, &writer, b, rows)
	}
	var a ingest.Answer
	if on.unconfirmed {
		a, err = s.putLeased(ctx, on, &writer, rows, only)
	} else if a, err = s.put(ctx, on, &writer, rows); err == nil {
		s.requestLease(ctx, on)
	}
	k.Timestamp, k.Ignored = catalog.Micros(cmp.Or(a.Timestamp, s.Now().UnixMicro())), k.Rows-int64(a.Rows)
	k.Rejected = b.rejectedBy(rows)
	return outcome{Write: k, rows: rows.Reported}, err
}

// writeOfSource begins a request with a source unless it has begun, applies it, and finishes it.
func (s *Server) writeOfSource(ctx context.Context, q *request, on *basis, w *ingest.TableWriter, b *body, rows *ingest.Direct) (
	outcome, error) {
	t := on.table
	k, begun, err := q.lookUpWrite(t)
	if err == nil && !begun {
		t, k, err = s.begin(ctx, q, on, catalog.BeginWrite{Table: t.ID, Writer: q.source, Sequence: q.sequence, Sum: q.sum,
			Rows: int64(b.rows.Rows()), Deletes: q.op == batch.Delete})
	}
	if err != nil || k.Timestamp != 0 {
		return outcome{Write: k, repeated: true}, err
	}
	a, err := w.Apply(ctx, rows, t.Writer(q.source).Source(), k.First)
	if err != nil {
		return outcome{}, err
	}
	finish := catalog.FinishWrite{Table: t.ID, Writer: q.source, Sequence: q.sequence, Timestamp: catalog.Micros(a.Timestamp),
		First: k.First, Rejected: b.rejectedBy(rows)}
	finish.Ignored = max(k.Rows-int64(a.Rows+a.Seen+len(rows.Rejected)), 0)
	_, k, err = s.note(ctx, q, t.ID, finish)
	return outcome{Write: k, rows: rows.Reported}, err
}

// rowsOf decodes and hashes the rows of a request. One that has begun must be finished, even if the
// columns have changed since.
func (s *Server) rowsOf(q *request, view *catalog.Snapshot, columns *schema.Schema, begun bool) (*body, error) {
	if err := schematag.Check(q.schema, q.table, columns); err != nil && !begun {
		return nil, err
	}
	b, err := q.decode(view, columns, &s.decoders)
	if err == nil {
		err = q.bindClause(columns, b, s.Now())
	}
	if err != nil && begun && q.schema != "" { // a client takes bad_row to mean that nothing was written
		return nil, web.Errorf(http.StatusConflict, "sequence_cancelled", "source %s, sequence %d: the request may be partly written, "+
			"and no longer fits the table's columns. End it with nyala job cancel: %v", q.source, q.sequence, err)
	} else if err != nil {
		return nil, err
	}
	return b, b.hash(view, q.table, columns, q.op)
}

// notePuts precedes a table's first put. If the table was dropped or replaced meanwhile, its tablets
// reject the put.
func (s *Server) notePuts(ctx context.Context, t *catalog.Table) error {
	ctx, cancel := context.WithTimeout(ctx, catalogLimit)
	defer cancel()
	_, err := s.commit(ctx, catalog.NotePuts{Table: t.ID})
	return err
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

// note commits a command, and returns the table and the request's state afterwards.
func (s *Server) note(ctx context.Context, q *request, table catalog.TableID, c catalog.Command) (*catalog.Table, catalog.Write, error) {
	view, err := s.commit(ctx, c)
	if err != nil {
		return nil, catalog.Write{}, err
	}
	return q.stateAfter(view, table, c)
}

// stateAfter returns the table and the request's state in a view that includes the effect of c.
func (q *request) stateAfter(view *catalog.Snapshot, table catalog.TableID, c catalog.Command) (*catalog.Table, catalog.Write, error) {
	t, ok := view.TableByID(table)
	if !ok {
		return nil, catalog.Write{}, web.NoTable(q.table)
	}
	k, begun, err := q.lookUpWrite(t)
	if finish, ok := c.(catalog.FinishWrite); ok && finish.First != 0 && finish.First != k.First {
		return nil, k, web.Errorf(http.StatusConflict, "sequence_cancelled", "source %s no longer has sequence %d, which may be "+
			"partly written: the source was deleted, or the table recovered", q.source, q.sequence)
	}
	if err == nil && k.Timestamp == 0 {
		err = checkWritable(view, t, begun)
	}
	if err == nil && (!begun || c.Kind() == catalog.KindFinishWrite && k.Timestamp == 0) {
		err = web.Errorf(http.StatusServiceUnavailable, "busy", "another request of source %s was in progress: send this one again",
			q.source)
	}
	return t, k, err
}

// checkWritable explains the catalog's rejection of writes during a rebuild.
func checkWritable(view *catalog.Snapshot, t *catalog.Table, begun bool) error {
	why := view.RejectsWrites(t.ID)
	if begun {
		why = view.RejectsRetries(t.ID)
	}
	if why != "" {
		return web.Errorf(http.StatusConflict, "table_rebuilding", "%s", why)
	}
	return nil
}

// lookUpWrite finds the request in the catalog. The error says why it cannot be applied.
func (q *request) lookUpWrite(t *catalog.Table) (k catalog.Write, begun bool, err error) {
	w := t.Writer(q.source)
	k, begun = w.Find(q.sequence)
	last, wrote := w.Last()
	conflict := func(code, format string, args ...any) error {
		return web.Errorf(http.StatusConflict, code, "source %s, sequence %d: nothing of this request was written: "+format,
			append([]any{q.source, q.sequence}, args...)...)
	}
	switch {
	case q.dry, q.source == "":
		return catalog.Write{}, false, nil
	case w.Closed:
		err = web.Errorf(http.StatusConflict, "sequence_cancelled", "source %s: a recovery may have lost parts of its requests, and the "+
			"table's sums would count the other parts twice. Check the totals, and send only new rows: under another source, or after "+
			"nyala table delete-source %s '%[1]s'", q.source, t.Name)
	case begun && k.Sum != q.sum:
		err = conflict("sequence_reused", "the number was used with another body, op or option. For new rows, use a number above %d",
			last.Sequence)
	case begun && k.Cancelled:
		err = web.Errorf(http.StatusConflict, "sequence_cancelled", "source %s, sequence %d: the request was cancelled with nyala job "+
			"cancel, and may be partly written. To write its rows again, use a number above %d", q.source, q.sequence, last.Sequence)
	case begun:
		return k, true, nil
	case !wrote && t.FullOfWriters():
		err = conflict("too_many_sources", "the table has its limit of %d sources. Delete one, or write without a source",
			catalog.WritersMax)
	case q.contiguous && q.sequence > positionOf(w):
		err = conflict("sequence_out_of_order", "the source's position is %d, because it was deleted, or its table was replaced or "+
			"recovered. Open a new writer, and replay from there", positionOf(w))
	case !wrote:
		return k, false, nil
	case q.sequence < last.Sequence:
		err = conflict("sequence_out_of_order",
			"the source is at %d, and this number is not among its %d remembered ones. For new rows, use a higher number",
			last.Sequence, len(w.Writes))
	case last.Timestamp == 0:
		err = conflict("sequence_unfinished", "sequence %d is in progress or was interrupted, and may be partly written. Send it again "+
			"first; if its body is lost, cancel it (nyala job list), or continue under another source", last.Sequence)
	}
	return k, begun, err
}
