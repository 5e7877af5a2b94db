package connectors

// A connector's catalog queries about its sources: which topics it has read, and which tablets a
// truncation empties.

import (
	"context"
	"log/slog"
	"slices"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/offsets"
)

// sourceNotes implements those queries for one connector.
type sourceNotes struct {
	catalog   *catalog.Catalog
	system    *system.Group
	log       *slog.Logger
	connector string
	run       uint32
}

// hasRead implements ingest.Options.HasRead.
func (s sourceNotes) hasRead(ctx context.Context, topic string, id offsets.TopicID) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, s.system.Timeout())
	defer cancel()
	view, err := s.system.Barrier(ctx, 0)
	if err != nil {
		return false, err
	}
	k, ok := view.Connector(s.connector)
	return ok && k.HasRead(topic) || slices.ContainsFunc(s.catalog.Checkpoints(), func(c catalog.Checkpoint) bool {
		return c.Source.Connector == s.connector && c.Source.Topic == id
	}), nil
}

// noteTopic implements ingest.Options.NoteTopic.
func (s sourceNotes) noteTopic(ctx context.Context, topic string) error {
	view := s.catalog.Snapshot()
	if k, ok := view.Connector(s.connector); !ok || k.HasRead(topic) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.system.Timeout())
	defer cancel()
	_, err := s.system.Propose(ctx, catalog.NoteTopic{Connector: s.connector, Topic: topic})
	return err
}

// beginTruncation implements ingest.Options.BeginTruncation.
func (s sourceNotes) beginTruncation(ctx context.Context, source offsets.Source, offset int64) (below uint64, err error) {
	at := catalog.Position{Topic: source.Topic, Partition: source.Partition, Next: offset + 1}
	r, err := s.system.Propose(ctx, catalog.BeginTruncation{Connector: s.connector, At: at, Run: s.run})
	if err != nil {
		return 0, err
	}
	_, err = s.catalog.Await(ctx, r.Generation) // the next layout has all of these tablets
	return uint64(r.Values[0]), err
}

// countConnectors counts the connectors that write to this one's table, after this node's catalog
// has applied everything committed.
func (s sourceNotes) countConnectors(ctx context.Context) (count int, err error) {
	view, err := s.system.Latest(ctx)
	if err != nil {
		return 0, err
	}
	if k, ok := view.Connector(s.connector); ok {
		count = len(view.ConnectorsOf(k.Table))
	}
	return count, nil
}

// atCut implements ingest.Options.Idle.
func (s sourceNotes) atCut() bool {
	k, ok := s.catalog.Snapshot().Connector(s.connector)
	return ok && (k.Restored || k.AtCut(s.catalog.Checkpoint))
}

// reached implements ingest.Options.EarlierRuns.
func (s sourceNotes) reached(source offsets.Source) int64 {
	return s.catalog.Snapshot().Reached(source)
}
