package live

// A table as of an instant: its manifests, and the metadata that list its snapshots.

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/connector/iceberg"
	"nyala/connector/read"
	"nyala/connector/web"
	"nyala/store"
	"nyala/store/schema"
)

const (
	listedAtOnce = 16  // tablets of a snapshot
	instantsMax  = 512 // snapshots in the metadata: those of 16 days
)

// present is a table that has just been settled.
type present struct {
	*read.Settled
	checkpoints []catalog.Checkpoint // read before: all that they cover is in the settled past
	bucket      string
	ahead       int64 // of Timestamp, compared with the time of day
}

// settle settles a table. The time is never before that of an earlier call on any node: each tablet
// answers with its last timestamp, and that call has raised it.
func (s *Server) settle(ctx context.Context, table string) (p *present, err error) {
	p = &present{checkpoints: s.reader.Node.Checkpoints()}
	if p.Settled, err = s.reader.Settle(ctx, table, 0, read.AllTablets); err != nil {
		return nil, err
	}
	p.Table, _ = p.View.Table(table) // without the choice of dropped ranges, which depends on the instant
	p.bucket = bucketOf(p.View.Cluster)
	if s.Clock != nil {
		p.ahead = p.Timestamp - s.Clock.TimeOf(p.Timestamp)
	}
	return p, nil
}

func roundDown(at int64, grain time.Duration) int64 { return at - at%grain.Microseconds() }

// newest is the instant of the current snapshot.
func (p *present) newest() int64 { return roundDown(p.Timestamp, time.Second) }

// oldest is where the table's history begins; tablets keep a minute at least. A table counts as empty
// for a minute before it was made, for engines whose clocks are behind.
func (p *present) oldest() int64 {
	history := max(p.Table.History, schema.HistoryMin)
	return max(p.newest()-history.Microseconds(), int64(p.Table.Created)-time.Minute.Microseconds(), int64(p.Table.Forgotten)+1)
}

// instants lists the snapshots of the table, the oldest first.
func (p *present) instants() []int64 {
	newest := p.newest()
	all := []int64{newest}
	for at := newest; len(all) < instantsMax; {
		at = roundDown(at-1, store.Grain(time.Duration(newest-at+1)*time.Microsecond))
		if at < p.oldest() {
			break
		}
		all = append(all, at)
	}
	slices.Reverse(all)
	return all
}

// listAll lists all tablets that the table had at an instant. q says the rest.
func (s *Server) listAll(ctx context.Context, p *present, q listingRequest) ([]*listing, error) {
	if forgotten := int64(p.Table.Forgotten); forgotten > 0 && q.At <= forgotten {
		return nil, store.ErrTooOld
	}
	tablets := read.AllTablets(p.Table.AsOf(q.At))
	out := make([]*listing, len(tablets))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(listedAtOnce)
	for i, id := range tablets {
		q := q
		q.Table, q.Tablet, q.Settled = p.Table.ID, id, p.Timestamp
		g.Go(func() (err error) { out[i], err = s.list(ctx, p.View, q); return err })
	}
	return out, g.Wait()
}

// nameAt begins the name of an object of the table as of an instant.
func (p *present) nameAt(k kind, at int64) name {
	return name{kind: k, table: p.Table.ID, version: p.Table.Schema.Version, at: at}
}

// snapshotOf is the snapshot that has a manifest list. Its time is the true one. DuckDB 1.5 takes the last
// snapshot from before its transaction, and each second has one: so all tables of a join have the same
// instant, even if a new second begins between their loads.
func (p *present) snapshotOf(list name) iceberg.Snapshot {
	return iceberg.Snapshot{ID: list.at, Sequence: list.at, TimeMillis: (list.at - p.ahead) / 1000, SchemaID: int(list.version), List: list.uri(p.bucket)}
}

// publish makes an object of the table readable, and completes its name.
func (s *Server) publish(n name, body []byte) name {
	n.digest = digestOf(0, body)
	s.metadata.put(n.digest, body, cap(body))
	return n
}

// madeList is a manifest list, and what it was made of.
type madeList struct {
	list     name
	bodies   map[digest][]byte // of the list and its manifests
	listings []*listing
}

// makeList makes the manifests and the manifest list of the instant and the schema that n has.
// DiskRowSets have a manifest of their own: it is large and seldom changes, so the cache has it once.
func (s *Server) makeList(ctx context.Context, p *present, n name) (made madeList, err error) {
	s.keep(p.Table.Name)
	if made.listings, err = s.listAll(ctx, p, listingRequest{Version: n.version, At: n.at}); err != nil {
		return madeList{}, err
	}
	var all listing
	for _, l := range made.listings {
		all.RowSets, all.Runs, all.Deletes = append(all.RowSets, l.RowSets...), append(all.Runs, l.Runs...), append(all.Deletes, l.Deletes...)
	}
	n.kind, n.ticket = kindAvro, ticket{}
	made.bodies = map[digest][]byte{}
	var manifests []iceberg.ManifestFile
	for _, files := range [][]iceberg.File{all.RowSets, all.Runs, all.Deletes} {
		m, err := iceberg.Manifest("", iceberg.SchemaOf(p.Table.Schema.At(n.version)), files)
		if err != nil {
			return madeList{}, err
		}
		published := s.publish(n, m.Body)
		m.Path, made.bodies[published.digest] = published.uri(p.bucket), m.Body
		manifests = append(manifests, m)
	}
	body, err := iceberg.ManifestList(p.snapshotOf(n), manifests...)
	if err != nil {
		return madeList{}, err
	}
	made.list = s.publish(n, body)
	made.bodies[made.list.digest] = body
	return made, nil
}

// loaded is what an engine gets that loads a table.
type loaded struct {
	location string
	metadata []byte
}

// load returns metadata whose current snapshot is the last of the instants. Engines that ask within
// the same second share them.
func (s *Server) load(ctx context.Context, p *present, instants []int64) (loaded, error) {
	n := p.nameAt(kindMetadata, instants[len(instants)-1])
	key := struct {
		name
		first, newest int64
	}{n, instants[0], p.newest()}
	return obtain(ctx, s.metadata, key, func() (loaded, int, error) {
		made, err := s.makeList(ctx, p, n)
		if err != nil {
			return loaded{}, 0, err
		}
		current := p.snapshotOf(made.list)
		if len(instants) == 1 { // DuckDB's transaction may have begun before the offsets were reached
			current.TimeMillis -= time.Minute.Milliseconds()
		}
		if current.Summary, err = s.summary(ctx, p, made.listings); err != nil {
			return loaded{}, 0, err
		}
		t := iceberg.Table{
			UUID:     iceberg.UUID("live", p.View.Cluster.ID, strconv.FormatUint(uint64(p.Table.ID), 10)),
			Location: fmt.Sprintf("s3://%s/%d", p.bucket, p.Table.ID),
			Schemas:  []iceberg.Schema{iceberg.SchemaOf(p.Table.Schema)},
		}
		earlier := p.nameAt(kindTicket, 0)
		earlier.ticket = s.tickets.issue()
		for _, earlier.at = range instants[:len(instants)-1] {
			t.Snapshots = append(t.Snapshots, p.snapshotOf(earlier))
		}
		t.Snapshots = append(t.Snapshots, current)
		for i := 1; i < len(t.Snapshots); i++ {
			t.Snapshots[i].Parent = t.Snapshots[i-1].ID
		}
		body, err := t.Metadata()
		if err != nil {
			return loaded{}, 0, err
		}
		return loaded{s.publish(n, body).uri(p.bucket), body}, cap(body), nil
	})
}

// reaches refuses an instant that the table cannot be read at. Tablets cannot do that alone: those of
// ranges that were dropped before the history began are gone.
func (p *present) reaches(at int64) error {
	if at >= p.oldest() && at <= p.Timestamp {
		return nil
	}
	text := func(at int64) string { return time.UnixMicro(at).UTC().Format(time.RFC3339Nano) }
	return web.BadRequest("table %s cannot be read as of %s: want a time from %s to %s (its history is %s)",
		p.Table.Name, text(at), text(p.oldest()), text(p.Timestamp), p.Table.History)
}
