package verify

// The verification route: it prepares a Run on a node, and streams the results.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/http/params"
	"nyala/connector/internal/progress"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/store"
	"nyala/store/vfs"
)

// memoryMost is a variable only so that a test can reach the limit.
var memoryMost int64 = 64 << 20

const (
	memoryShare = 16 // a verification may use a sixteenth of the memory for rows
	memoryLeast = 8 << 20

	listed     = 20   // differences that are looked up and listed, unless limit= is set
	listedMost = 1000 // each of them is looked up in Kafka

	settleTries = 3 // to find a moment with no records in flight
	settlePause = 1200 * time.Millisecond
	settleLimit = 2 * time.Minute // for all tries: a tablet without a quorum never responds

	beginTimeout = 10 * time.Second // for this node's catalog to learn of a source that another node knows
	beginPause   = 10 * time.Millisecond

	tabletTimeout = 10 * time.Second // for some node to run a tablet
	tabletPause   = 100 * time.Millisecond
)

// Server verifies tables on a node, one at a time.
type Server struct {
	Reader     *read.Reader
	Begun      func(offsets.Source) (first int64, ok bool) // the offset at which a source was first read, by the catalog
	Connectors func() []configs.Connector
	Options    func(configs.Connector) (ingest.Options, error) // how a connector reads Kafka
	// InRun returns the options that a connector of the view had in an ended run.
	InRun   func(ingest.Options, *catalog.Snapshot, catalog.EndedRun) ingest.Options
	FS      vfs.FS
	Dir     string      // for what does not fit in memory
	Running atomic.Bool // a verification runs; ServeVerification sets it

	DiskPercent int64 // the usage up to which Dir may be filled; 0 means all
	// Watch lists a verification among the node's jobs. It may be nil.
	Watch func(kind, subject string, m *progress.Meter) (done func())
	// Positions returns which records a tablet had at an instant, and the start of its history. Without it,
	// the changes of totals are not compared.
	Positions func(ctx context.Context, t *read.Settled, id catalog.TabletID, at int64) (_ []store.Position, horizon int64, _ error)
}

// ServeVerification compares a table with its topics. The response is a stream of api.VerifyEvent,
// one per line. The last one has the result.
func (s *Server) ServeVerification(w http.ResponseWriter, req *http.Request) (err error) {
	q := params.Of(req.URL.Query())
	o := Options{Limit: listed, Values: q.Bool("values"), strict: q.Bool("strict")}
	if q.Has("limit") {
		o.Limit = int(q.Count("limit"))
	}
	if q.Err != nil {
		return web.BadRequest("%v", q.Err)
	}
	if o.Limit > listedMost {
		return web.BadRequest("limit %q: want a number of differences from 0 to %d", q.Get("limit"), listedMost)
	}
	if q.Get("since") != "" {
		if o.since, err = parseSince(q.Get("since")); err != nil {
			return err
		}
	}
	if !s.Running.CompareAndSwap(false, true) {
		return web.Errorf(http.StatusConflict, "verify_running",
			"node %s is already verifying a table: wait for it to finish, or use another node", s.node())
	}
	defer s.Running.Store(false)
	return s.verify(req.Context(), web.NewAnswer(w, req), req.PathValue("table"), o)
}

func (s *Server) node() string { return s.Reader.Member.Node }

// verify prepares and runs a verification. It holds a part of the node's budget until it ends.
func (s *Server) verify(ctx context.Context, w *web.Answer, table string, o Options) error {
	connectors, err := s.connectorsOf(table)
	if err != nil {
		return err
	}
	o.Connectors = connectors
	if o.MemoryBytes, err = s.admit(ctx); err != nil {
		return err
	}
	defer s.Reader.Budget.Release(o.MemoryBytes)
	out := &eventStream{w: w}
	out.meter.Step("taking a snapshot")
	if s.Watch != nil {
		defer s.Watch("verify", table, &out.meter)()
	}
	return s.run(ctx, out, table, o)
}

// admit takes the memory for a Run from the node's budget. The caller releases it.
func (s *Server) admit(ctx context.Context) (bytes int64, err error) {
	budget := s.Reader.Budget
	bytes = min(max(budget.Limit()/memoryShare, memoryLeast), memoryMost)
	bounded, cancel := context.WithTimeout(ctx, read.AdmitTimeout)
	defer cancel()
	if err := budget.Acquire(bounded, bytes); err != nil {
		return 0, web.Errorf(http.StatusServiceUnavailable, "busy",
			"node %s has no memory free for a verification: retry later or on another node", s.node())
	}
	return bytes, nil
}

// prepare takes a snapshot of a table, and returns its Run.
func (s *Server) prepare(ctx context.Context, table string, o Options) (*Run, error) {
	bounded, cancel := context.WithTimeout(ctx, settleLimit)
	defer cancel()
	if err := s.settle(bounded, table, &o); err != nil {
		if bounded.Err() != nil && ctx.Err() == nil {
			err = web.Errorf(http.StatusServiceUnavailable, "tablet_unavailable",
				"table %s cannot be verified: some tablets have not answered for %s, see nyala status", table, settleLimit)
		}
		return nil, err
	}
	run, err := Prepare(ctx, o)
	if err != nil {
		return nil, web.Errorf(http.StatusServiceUnavailable, "kafka_unavailable", "table %s cannot be verified by node %s: %s",
			table, s.node(), strings.TrimPrefix(err.Error(), "ingest: "))
	}
	return run, nil
}

// run responds with a verification. It restarts if records keep columns that o does not list.
func (s *Server) run(ctx context.Context, out *eventStream, table string, o Options) error {
	w := out.w
	o.audits = true
	o.Progress = out.progress
	o.FS, o.Dir, o.diskPercent = s.FS, s.Dir, s.DiskPercent
	run, err := s.prepare(ctx, table, o)
	if err != nil {
		return w.Fail(err)
	}
	// The table is read again after the topics, which may take hours.
	defer s.Reader.Readers.Begin(ctx, "a verification", run.o.Table.ID, run.o.Timestamp).End(0)
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set(api.TimestampHeader, strconv.FormatInt(run.o.Timestamp, 10))
	difference := func(d *api.Difference) error { return out.send(api.VerifyEvent{Difference: d}) }
	result, err := run.Do(ctx, difference)
	cerr := run.Close()
	if err == nil {
		err = cerr
	}
	if errors.Is(err, errKept) {
		o.Kept, o.scoped = run.kept, run.scoped
		return s.run(ctx, out, table, o)
	}
	if err == nil && !result.Exact { // a later run replaces dead letters
		err = checkRuns(s.Reader.Node.Catalog(), o.Connectors)
	}
	if err == nil && run.needsChanges() {
		err = s.compareChanges(ctx, run, o, difference)
	}
	if err == nil {
		err = out.send(api.VerifyEvent{Result: result})
	}
	if err != nil {
		s.Reader.Logger.Warn("verification ended with an error", "table", table, "error", err)
		return w.Fail(err)
	}
	s.Reader.Logger.Info("verification done", "table", table, "exact", result.Exact, "rows", result.Rows, "records", result.Records,
		"differences", result.Differences, "not_checkable", result.NotCheckable, "seconds", result.Seconds)
	return nil
}

// connectorsOf returns the ingest options of the connectors that write to a table.
func (s *Server) connectorsOf(table string) ([]ingest.Options, error) {
	view := s.Reader.Node.Catalog()
	if _, ok := view.Table(table); !ok {
		return nil, web.NoTable(table)
	}
	if strings.HasPrefix(table, "nyala.") {
		return nil, web.Errorf(http.StatusBadRequest, "system_table",
			"%s is a system table and has no topic: verify the connectors' tables, which also compares their dead letters and gaps", table)
	}
	var out []ingest.Options
	for _, c := range s.Connectors() {
		if c.Table != table {
			continue
		}
		if state, ok := view.Connector(c.Name); ok && state.Coming != nil {
			return nil, web.Errorf(http.StatusConflict, "settings_changing",
				"connector %s: its settings are being changed, and it is not yet known which records the new ones apply to: try again in "+
					"a minute", c.Name)
		}
		o, err := s.Options(c)
		if err != nil {
			return nil, err
		}
		out = append(out, o)
	}
	if len(out) == 0 {
		return nil, web.Errorf(http.StatusBadRequest, "no_connector", "no connector writes table %s, so it has no topic to compare with",
			table)
	}
	return out, nil
}

// settle chooses the timestamp, and determines which records the table holds at it. It tries a few
// times to find a moment with no records in flight, because those may or may not be in the table,
// and cannot be checked.
func (s *Server) settle(ctx context.Context, table string, o *Options) error {
	var settled *read.Settled
	for try := range settleTries {
		if try > 0 {
			wait.Sleep(ctx, settlePause)
		}
		applied, err := s.appliedBefore(ctx, table)
		if err != nil {
			return err
		}
		replayed, err := s.replayedBefore(ctx, table)
		if err != nil {
			return err
		}
		t, err := s.settleTable(ctx, table, o.ofInterval)
		if err != nil {
			return err
		}
		settled = t.Settled
		o.Table, o.Cluster, o.Timestamp = t.Table, t.View.Cluster.Name, t.Timestamp
		o.Sources, o.Puts = s.sources(t, applied, replayed, o.Connectors), catalog.PutRows{}
		seen := slices.AppendSeq(slices.Collect(maps.Keys(applied)), maps.Keys(t.Nothing))
		for i, puts := 0, slices.ContainsFunc(seen, offsets.Source.OfPuts); puts && i < len(t.Tablets); i++ {
			if err := s.Reader.CountPuts(ctx, t.Settled, t.Tablets[i], &o.Puts); err != nil {
				return err
			}
		}
		if o.ofInterval || !slices.ContainsFunc(o.Sources, func(s Source) bool { return s.NothingFrom > s.CompleteBelow }) {
			break
		}
	}
	// A direct write may have started after the table's view was taken, and still be in the
	// snapshot.
	brief, cancel := context.WithTimeout(ctx, beginTimeout)
	defer cancel()
	view, err := s.Reader.Node.Barrier(brief, 0)
	if err != nil {
		return err
	}
	if err := checkRuns(view, o.Connectors); err != nil {
		return err
	}
	o.lettersDeleted = func(ctx context.Context) (func(offsets.Source) int64, error) {
		ctx, cancel := context.WithTimeout(ctx, beginTimeout)
		defer cancel()
		now, err := s.Reader.Node.Barrier(ctx, 0)
		return now.LettersDeletedBelow, err
	}
	u := view.Unrecoverable(o.Table, view.Cluster, catalog.Micros(o.Timestamp))
	o.forgot = u.Expired != 0 || u.Purged != 0
	o.ended = s.endedRuns(view, o.Connectors)
	if t, ok := view.TableByID(o.Table.ID); ok {
		o.Writers, o.expired = t.Writers, view.ExpiredBy(t, catalog.Micros(o.Timestamp))
	}
	o.SettingsSince, o.Created = s.settingsSince(o.Connectors), map[string]time.Time{}
	o.paused = map[string]bool{}
	for _, c := range view.Connectors {
		o.paused[c.Name] = c.Desired != catalog.Running
		if c.Run == 0 && !o.ofInterval { // a seek may start anywhere
			o.Created[c.Name] = time.UnixMicro(int64(c.Versions[0].Since))
		}
	}
	return s.bindReads(settled, o)
}

// bindReads sets the functions with which a run reads its snapshot.
func (s *Server) bindReads(t *read.Settled, o *Options) error {
	all, none, err := bindPlans(t.Table)
	if err != nil {
		return err
	}
	o.settled = t
	since := o.since
	if since != 0 {
		since = max(since, int64(t.Table.Rebuilt.At)) // a rebuild has written all rows
	}
	o.Scan = func(ctx context.Context, id catalog.TabletID) (query.Stream, error) {
		return s.Reader.WrittenSince(ctx, t, id, all, since)
	}
	o.count = func(ctx context.Context, id catalog.TabletID) (query.Stream, error) {
		return s.Reader.WrittenSince(ctx, t, id, none, since)
	}
	o.get = func(ctx context.Context, id catalog.TabletID, keys [][]byte) (query.Stream, error) {
		return s.Reader.WithKeys(ctx, t, id, all, keys)
	}
	o.Began = s.began
	o.System = func(ctx context.Context, table string) (query.Stream, error) {
		in, err := s.Reader.Rows(ctx, table, query.Request{Order: query.OrderKey})
		if err != nil {
			return nil, fmt.Errorf("verify: table %s: %w", table, err)
		}
		return in.Stream, nil
	}
	return nil
}

// began reports whether the catalog knows a source. It waits for a while, because the source's dead
// letters may come from a node that learned of it earlier.
func (s *Server) began(ctx context.Context, source offsets.Source) bool {
	for until := time.Now().Add(beginTimeout); ; wait.Sleep(ctx, beginPause) {
		if _, began := s.Begun(source); began {
			return true
		}
		if ctx.Err() != nil || time.Now().After(until) {
			return false
		}
	}
}

// settingsSince returns, by connector, the time from which replays certainly used the current
// settings. It adds a minute to when they came into force, to allow for clock skew between nodes.
func (s *Server) settingsSince(connectors []ingest.Options) map[string]int64 {
	out := map[string]int64{}
	for _, o := range connectors {
		if c, ok := s.Reader.Node.Catalog().Connector(o.Name); ok && (c.Run > 0 || c.InForce().Version > max(c.Life, 1)) {
			out[o.Name] = int64(c.InForce().Since) + time.Minute.Microseconds()
		}
	}
	return out
}

// appliedBefore returns the current ledgers of a table's tablets. Everything in them was already
// acknowledged, so it is in every snapshot settled afterwards. A lagging replica reports less,
// which is still correct.
func (s *Server) appliedBefore(ctx context.Context, table string) (map[offsets.Source]map[catalog.TabletID]int64, error) {
	t, ok := s.Reader.Node.Catalog().Table(table)
	if !ok {
		return nil, web.NoTable(table)
	}
	out := map[offsets.Source]map[catalog.TabletID]int64{}
	for _, p := range t.Partitions {
		for _, id := range p.Tablets {
			ledger, err := s.ledger(ctx, id)
			if err != nil {
				return nil, err
			}
			for _, l := range ledger {
				if out[l.Source] == nil {
					out[l.Source] = map[catalog.TabletID]int64{}
				}
				out[l.Source][id] = l.Next
			}
		}
	}
	return out, nil
}

// ledger reads a tablet's ledger. It waits for a newly created or woken tablet that no node runs
// yet.
func (s *Server) ledger(ctx context.Context, id catalog.TabletID) ([]read.LedgerEntry, error) {
	for until := time.Now().Add(tabletTimeout); ; wait.Sleep(ctx, tabletPause) {
		ledger, err := s.Reader.Ledger(ctx, id, 0)
		known, ok := errors.AsType[*web.Error](err)
		if !ok || known.Status != http.StatusServiceUnavailable || ctx.Err() != nil || time.Now().After(until) {
			return ledger, err
		}
	}
}

// sources lists the sources that the table has rows of, and those of its connectors.
func (s *Server) sources(t *read.SettledTable, applied map[offsets.Source]map[catalog.TabletID]int64,
	replayed map[offsets.Source]int64, connectors []ingest.Options,
) []Source {
	sources := map[offsets.Source]*Source{}
	at := func(source offsets.Source) *Source {
		if sources[source] == nil {
			begun, _ := s.Begun(source)
			sources[source] = &Source{Source: source, Begun: begun, Applied: applied[source.InRun(t.View.RunOf(source.Connector))]}
			if k, ok := t.View.Connector(source.Connector); ok {
				sources[source].Copied = t.Table.CopiedBelow(k.Versions, source)
			}
		}
		return sources[source]
	}
	for _, c := range t.Complete {
		if slices.ContainsFunc(connectors, func(o ingest.Options) bool { return o.Name == c.Source.Connector }) {
			at(c.Source).CompleteBelow = c.Next
		}
	}
	for source, next := range replayed {
		at(source).CompleteBelow = next
	}
	holds := func(source offsets.Source, next int64) {
		source, run := source.SplitRun()
		of := at(source)
		if run == t.View.RunOf(source.Connector) {
			of.NothingFrom = max(of.NothingFrom, next)
		}
	}
	for source, next := range t.Nothing {
		holds(source, next)
	}
	for source, tablets := range applied { // replays have no checkpoints, and may be only in sleeping tablets
		for _, next := range tablets {
			holds(source, next)
		}
	}

	// One source without a topic stands for a connector's forgotten topics, whose rows cannot be checked.
	maps.DeleteFunc(sources, func(source offsets.Source, _ *Source) bool { return t.View.IsForgotten(source) })
	for _, k := range t.View.ConnectorsOf(t.Table.Name) {
		if k.Forgotten.Offsets > 0 {
			at(offsets.Source{Connector: k.Name}).CompleteBelow = k.Forgotten.Offsets
		}
	}

	out := make([]Source, 0, len(sources))
	for _, source := range sources {
		if isDirect(source.Source) {
			continue // the catalog says how many rows they wrote
		}
		source.NothingFrom = max(source.NothingFrom, source.CompleteBelow)
		out = append(out, *source)
	}
	slices.SortFunc(out, func(a, b Source) int { return a.Source.Compare(b.Source) })
	return out
}
