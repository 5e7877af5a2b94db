package read

// Determines which Kafka records a table holds, from its tablets' ledgers and the checkpoints.

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// ReplayPrefix precedes the connector's name in the source of a dead-letter replay. Connector names
// cannot contain a colon.
const ReplayPrefix = "replay:"

// TopicID formats a topic's id as a UUID.
func TopicID(id offsets.TopicID) string { return string(schema.AppendUUID(nil, id[:])) }

// SettledTable is a table as of one timestamp, with the offsets of its sources at that time.
type SettledTable struct {
	*Settled
	Complete []catalog.Checkpoint     // per source: the table has all records below Next
	Nothing  map[offsets.Source]int64 // by source and run: the table has no record from here on
}

// SettleTable settles all tablets of a table at a timestamp, or at the current time if it is 0.
//
// The order matters. Checkpoints are read first: the records that they cover were already
// acknowledged, so they precede the timestamp to which each tablet is advanced. Ledgers are read
// last: records that they do not cover cannot be in the snapshot.
func (r *Reader) SettleTable(ctx context.Context, table string, at int64) (*SettledTable, error) {
	s := &SettledTable{Complete: r.Node.Checkpoints(), Nothing: map[offsets.Source]int64{}}
	var err error
	if s.Settled, err = r.Settle(ctx, table, at, AllTablets); err != nil {
		return nil, err
	}
	sleeps := false
	for _, id := range s.Tablets {
		if contentOf(s.View, id) != nil {
			sleeps = true
			continue
		}
		ledger, err := r.Ledger(ctx, id, s.Timestamp)
		if r.settledAgain(ctx, id, s.Timestamp, err) {
			if contentOf(r.Node.Catalog(), id) != nil {
				sleeps = true
				continue
			}
			ledger, err = r.Ledger(ctx, id, s.Timestamp)
		}
		if err != nil {
			return nil, err
		}
		for _, l := range ledger {
			s.Nothing[l.Source] = max(s.Nothing[l.Source], l.Next)
		}
	}
	if sleeps { // a sleeping tablet holds only processed records, and those that SleepLedger covers
		if t, ok := r.Node.Catalog().TableByID(s.Table.ID); ok { // before the checkpoints, which reset SleepLedger
			t.RaiseToSleepLedger(s.Nothing)
		}
		for _, c := range r.Node.Checkpoints() {
			if writer, ok := s.View.Connector(c.Source.Connector); ok && writer.Table == table {
				inRun := c.Source.InRun(writer.Run)
				s.Nothing[inRun] = max(s.Nothing[inRun], s.View.Decided(c.Source, c.Next))
			}
		}
	}

	// A ledger keeps a source for ever. Without its checkpoint, none of its records would seem complete.
	maps.DeleteFunc(s.Nothing, func(source offsets.Source, _ int64) bool { return s.View.IsForgotten(source) })
	return s, nil
}

// SettledLedger reads the ledger of a tablet, which may be asleep, as of the timestamp or later.
func (r *Reader) SettledLedger(ctx context.Context, s *Settled, id catalog.TabletID) ([]LedgerEntry, error) {
	at, closed := s.Timestamp, uint64(0)
	if content := cmp.Or(contentOf(r.Node.Catalog(), id), contentOf(s.View, id)); content != nil {
		at, closed = int64(content.Last), content.Closed
	}
	return r.ledgerAt(ctx, id, at, closed)
}

// CountPuts adds the rows that puts have sent to a tablet, at least up to the timestamp, to sum.
func (r *Reader) CountPuts(ctx context.Context, s *Settled, id catalog.TabletID, sum *catalog.PutRows) error {
	ledger, err := r.SettledLedger(ctx, s, id)
	for _, l := range ledger {
		if l.Source.OfPuts() && batch.Op(l.Source.Partition) == batch.Delete {
			sum.Deleted += l.Next % offsets.PutEpoch
		} else if l.Source.OfPuts() {
			sum.Written += l.Next % offsets.PutEpoch
		}
	}
	return err
}

// LedgerEntry is how far a tablet has applied a source. The tablet accepts no more records below
// Next.
type LedgerEntry struct {
	Source offsets.Source
	Next   int64
}

// Ledger reads a tablet's ledger from a replica that has applied all entries up to at.
func (r *Reader) Ledger(ctx context.Context, id catalog.TabletID, at int64) ([]LedgerEntry, error) {
	return r.ledgerAt(ctx, id, at, 0)
}

// ledgerAt also accepts a replica that has the Close with the index closed.
func (r *Reader) ledgerAt(ctx context.Context, id catalog.TabletID, at int64, closed uint64) ([]LedgerEntry, error) {
	if local, ok := r.replicaAt(ctx, id, at, closed, time.Now().Add(localTimeout)); ok {
		return ledgerOf(local), nil
	}
	values := query.Request{At: at}.Values()
	if closed != 0 {
		values.Set("closed", strconv.FormatUint(closed, 10))
	}
	var answer []ledgerJSON
	err := r.AskReplicas(id, func(node *catalog.Node) error {
		res, err := r.Node.Ask(ctx, node, fmt.Sprintf("/internal/v1/tablets/%d/ledger", id), values)
		if err != nil {
			return err
		}
		defer res.Body.Close()
		answer = nil
		if err := json.NewDecoder(res.Body).Decode(&answer); err != nil {
			return fmt.Errorf("its ledger of tablet %d: %w", id, err)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	var out []LedgerEntry
	for _, a := range answer {
		out = append(out, LedgerEntry{offsets.Source{Connector: a.Connector, Topic: a.Topic, Partition: a.Partition}, a.Next})
	}
	return out, nil
}

func ledgerOf(local Replica) []LedgerEntry {
	var out []LedgerEntry
	for s, next := range local.Tablet.Ledger().All() {
		out = append(out, LedgerEntry{s, next})
	}
	return out
}

// ledgerJSON is the wire format of a LedgerEntry.
type ledgerJSON struct {
	Connector string          `json:"connector"`
	Topic     offsets.TopicID `json:"topic"`
	Partition int32           `json:"partition"`
	Next      int64           `json:"next"`
}

// ServeTabletLedger serves the Ledger calls of other nodes.
func (r *Reader) ServeTabletLedger(w http.ResponseWriter, req *http.Request) error {
	at, err := query.ParseTime(req.URL.Query().Get("at"))
	if err != nil {
		return web.BadRequest("%v", err)
	}
	_, local, err := r.requestedReplica(req, at)
	if err != nil {
		return err
	}
	out := []ledgerJSON{}
	for _, l := range ledgerOf(local) {
		out = append(out, ledgerJSON{l.Source.Connector, l.Source.Topic, l.Source.Partition, l.Next})
	}
	return web.WriteJSON(w, out)
}

// requestedReplica finds the replica named in another node's request, and waits until it has
// applied all entries up to at.
func (r *Reader) requestedReplica(req *http.Request, at int64) (catalog.TabletID, Replica, error) {
	id, closed, err := requestedTablet(req)
	if err != nil {
		return 0, Replica{}, err
	}
	local, ok := r.replicaAt(req.Context(), id, at, closed, time.Now().Add(localTimeout))
	if !ok {
		return 0, Replica{}, web.Errorf(http.StatusServiceUnavailable, "replica_behind",
			"node %s has no replica of tablet %d, or it is still catching up", r.Member.Node, id)
	}
	return id, local, nil
}

// requestedTablet returns the tablet that another node requests, and the index of its Close entry if it sleeps.
func requestedTablet(req *http.Request) (_ catalog.TabletID, closed uint64, _ error) {
	text := req.PathValue("tablet")
	number, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, 0, web.BadRequest("tablet %q: want a number", text)
	}
	if text := req.URL.Query().Get("closed"); text != "" {
		if closed, err = strconv.ParseUint(text, 10, 64); err != nil {
			return 0, 0, web.BadRequest("closed %q: want a number", text)
		}
	}
	return catalog.TabletID(number), closed, nil
}
