package symptoms

// The feature, and what its loops share.

import (
	"context"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/connectors"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/job/replay"
)

// Keeper reports this node's symptoms, and ends those whose cause has gone.
type Keeper struct {
	*feature.Host
	connectors *connectors.Set
	replayer   *replay.Replayer

	// reporting has the counts while no report is in progress. It is a channel because it is held across a request.
	reporting chan unreportedTables
}

// New returns a Keeper.
func New(h *feature.Host, running *connectors.Set, replayer *replay.Replayer) *Keeper {
	k := &Keeper{h, running, replayer, make(chan unreportedTables, 1)}
	k.reporting <- unreportedTables{}
	running.Checkpointing = k.reportConnector
	return k
}

// Parts implements feature.Feature.
func (k *Keeper) Parts() feature.Parts {
	return feature.Parts{Loops: []feature.Loop{{Run: k.reportLoop}, {Run: k.searchLoop}, {Run: k.lettersLoop}}}
}

func (k *Keeper) commit(ctx context.Context, c catalog.NoteSymptoms) error {
	ctx, cancel := context.WithTimeout(ctx, k.System.Timeout())
	defer cancel()
	_, err := k.System.Commit(ctx, c)
	return err
}

// pauseAfter returns how long to wait after a read that began at a time, so that such reads take little of a node.
func pauseAfter(began time.Time, least time.Duration) time.Duration {
	return min(max(50*time.Since(began), least), time.Hour)
}
