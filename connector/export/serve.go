package export

// The route that an export requests first. It returns a settled timestamp and the records that the
// table contains as of then.

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/offsets"
)

// Server creates snapshots on a node.
type Server struct {
	Reader *read.Reader
	// Completeness returns what is known at the time of its call. If it is nil, snapshots have no
	// CompleteThrough.
	Completeness func() Completeness
}

// Completeness returns the time through which a table of a view is complete, or 0.
type Completeness func(*catalog.Snapshot, *catalog.Table) int64

// ServeSnapshot responds with a Snapshot of a table.
func (s *Server) ServeSnapshot(w http.ResponseWriter, req *http.Request) error {
	values := req.URL.Query()
	at, err := query.ParseTime(values.Get("at"))
	if err != nil {
		return web.BadRequest("%v", err)
	}
	snapshot, err := s.Snapshot(req.Context(), req.PathValue("table"), at)
	if err != nil {
		return err
	}
	return web.WriteJSON(w, snapshot)
}

// Snapshot settles a table at a timestamp in microseconds since 1970. 0 means now.
func (s *Server) Snapshot(ctx context.Context, table string, at int64) (*Snapshot, error) {
	s.awaitRefill(ctx, table)

	// What is complete before the table is settled precedes the timestamp. Nothing is known of the past.
	var complete Completeness
	if s.Completeness != nil && at <= 0 {
		complete = s.Completeness()
	}
	t, err := s.Reader.SettleTable(ctx, table, at)
	if err != nil {
		return nil, err
	}
	out := &Snapshot{Table: table, Cluster: t.View.Cluster.Name, Schema: t.Table.Schema, Timestamp: t.Timestamp,
		KeptFrom: t.Table.KeptFrom()}
	if err := out.setReplaced(t.Table); err != nil {
		return nil, err
	}
	if latest := s.confirm(ctx, out, t.Table); latest != nil && complete != nil {
		// The table's connectors at the timestamp are those of the view before it, or of that after it.
		out.CompleteThrough = min(complete(t.View, t.Table), complete(latest, t.Table), t.Timestamp)
	}
	for _, p := range t.Table.Partitions {
		for _, id := range p.Tablets {
			tablet := Tablet{ID: uint64(id), Low: p.Low}
			if known, ok := t.View.Tablet(id); ok && known.Asleep != nil {
				tablet.Last = int64(known.Asleep.Last)
				tablet.Rows = known.Asleep.Rows
			}
			out.Tablets = append(out.Tablets, tablet)
		}
	}
	out.Sources = s.sources(ctx, t, at > 0)
	return out, nil
}

// refillLimit is how long a snapshot waits for the end of a refill. The checkpoints show that a little
// after the rows.
const refillLimit = 5 * time.Second

func (s *Server) awaitRefill(ctx context.Context, table string) {
	ctx, cancel := context.WithTimeout(ctx, refillLimit)
	defer cancel()
	for ctx.Err() == nil {
		view := s.Reader.Node.Catalog()
		if t, ok := view.Table(table); !ok || !t.Refill.IsRunning() {
			return
		}
		view.AwaitChange(ctx, refillLimit)
	}
}

// setReplaced lists the table's replaced tablets. It rejects a snapshot during their refill, because an
// export would then lose old rows that its readers rely on.
func (s *Snapshot) setReplaced(t *catalog.Table) error {
	if t.Refill.IsRunning() {
		return web.Errorf(http.StatusServiceUnavailable, "not_ready",
			"table %s lacks rows until its replaced tablets are refilled: wait, and see nyala status", t.Name)
	}
	s.ReplacedAt = int64(t.Refill.Began)
	for _, id := range t.Refill.Exact {
		s.Refilled = append(s.Refilled, uint64(id))
	}
	for _, id := range t.Refill.Inexact {
		s.Lost = append(s.Lost, uint64(id))
	}
	return nil
}

// confirmLimit is how long a snapshot waits for the catalog.
const confirmLimit = 5 * time.Second

// confirm sets a snapshot's latest columns and the TableID that later exports need to build on it.
// This node's catalog may lack a column that rows already have values for, and an incremental
// export would never rewrite those rows. If the catalog is unavailable, the snapshot is still
// usable for a full export, and confirm returns nil instead of the latest view.
func (s *Server) confirm(ctx context.Context, out *Snapshot, settled *catalog.Table) *catalog.Snapshot {
	ctx, cancel := context.WithTimeout(ctx, confirmLimit)
	defer cancel()
	view, err := s.Reader.Node.Barrier(ctx, out.Timestamp)
	if err != nil {
		return nil
	}
	if t, ok := view.TableByID(settled.ID); ok {
		out.Schema, out.TableID = t.Schema, fmt.Sprintf("%s/%d", view.Cluster.ID, t.ID)
		if settled.Origin() != t.ID { // t has no origin if a rebuild has retired it since
			out.Origin, out.FirstSchema = fmt.Sprintf("%s/%d", view.Cluster.ID, settled.Origin()), settled.Rebuilt.Schema
		}
	}
	return view
}

// Rows starts a read of a snapshot. The caller closes the stream.
func (s *Server) Rows(ctx context.Context, table string, q query.Request) (query.Stream, error) {
	rows, err := s.Reader.Rows(ctx, table, q)
	if err != nil {
		return nil, err
	}
	return rows.Stream, nil
}

// sources reports which records of each source the table contains. No checkpoint is known for a
// past timestamp, so in that case it does not claim that any record is included.
func (s *Server) sources(ctx context.Context, t *read.SettledTable, past bool) []api.ExportSource {
	complete := map[offsets.Source]int64{}
	all := map[offsets.Source]bool{}
	for _, c := range t.Complete {
		if k, ok := t.View.Connector(c.Source.Connector); ok && k.Table == t.Table.Name {
			complete[c.Source], all[c.Source] = c.Next, true
		}
	}
	nothing, view := map[offsets.Source]int64{}, s.Reader.Node.Catalog()
	for source, next := range t.Nothing {
		source = source.Plain()
		if source.OfKafka() { // replays and direct writers are not partitions that a consumer could resume from
			all[source], nothing[source] = true, max(nothing[source], next)
		}
	}
	topics := map[string]string{} // names by id
	for _, o := range s.Reader.Node.Offsets(ctx) {
		topics[o.TopicID] = o.Topic
	}
	out := []api.ExportSource{}
	for source := range all {
		e := api.ExportSource{
			Connector: source.Connector, TopicID: read.TopicID(source.Topic), Partition: source.Partition,
			CompleteBelow: complete[source], NothingFrom: max(nothing[source], complete[source], view.Reached(source)),
		}
		e.Topic = topics[e.TopicID]
		if past {
			e.CompleteBelow = 0
		}
		out = append(out, e)
	}
	slices.SortFunc(out, func(a, b api.ExportSource) int {
		return cmp.Or(cmp.Compare(a.Connector, b.Connector), cmp.Compare(a.TopicID, b.TopicID), cmp.Compare(a.Partition, b.Partition))
	})
	return out
}
