package complete

// Partitions whose checkpoints have stopped short of a sample.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/offsets"
)

const (
	inspectAfter   = 5 * time.Second // longer than a connector without lag takes to save a checkpoint
	inspectionsMax = 16              // in one round, because each may fetch a megabyte
)

// stop is a checkpoint below the end of its log. It may never reach that end, because compaction can
// remove the last records, and a consumer then receives nothing. Only a fetch tells that apart from an
// open transaction, and from a connector that does not read.
type stop struct {
	log        ingest.Log // as in the newest sample
	checkpoint int64
	checked    time.Time       // when the checkpoint was first seen, or last inspected
	obstacle   ingest.Obstacle // zero before the first inspection
}

// inspectStops inspects the stops that have waited longest.
func (w *sampler) inspectStops(ctx context.Context) {
	var due []*stop
	for _, p := range w.followed {
		w.findStops(p)
		for _, s := range p.stops {
			if p.hold.Cause == "" && !s.obstacle.Record && time.Since(s.checked) >= inspectAfter {
				due = append(due, s)
			}
		}
	}
	if len(due) == 0 || w.lister == nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	slices.SortFunc(due, func(a, b *stop) int { return a.checked.Compare(b.checked) })
	for _, s := range due[:min(len(due), inspectionsMax)] {
		if ctx.Err() != nil {
			return
		}
		unread := s.log
		unread.First, s.checked = s.checkpoint, time.Now()
		if obstacle, err := w.lister.Inspect(ctx, unread); err == nil {
			s.obstacle = obstacle
		} else {
			w.Logger.Debug("cannot inspect a partition", "error", err) // its owner reports the cause
		}
	}
}

// findStops updates the stops of a connector. It keeps those whose checkpoints have not moved.
func (w *sampler) findStops(p *progress) {
	before := p.stops
	if len(p.samples) == 0 {
		return
	}
	p.stops = map[offsets.Source]*stop{}
	for _, log := range p.samples[len(p.samples)-1].logs {
		checkpoint, started := w.Catalog.Checkpoint(log.Source)
		if !started || checkpoint >= log.Next {
			continue
		}
		s := before[log.Source]
		if s == nil || s.checkpoint != checkpoint {
			s = &stop{checkpoint: checkpoint, checked: time.Now()}
		}
		s.log, p.stops[log.Source] = log, s
	}
}

// findHolds returns what keeps each running connector from reaching its oldest sample.
func (w *sampler) findHolds() map[string]api.Hold {
	holds := map[string]api.Hold{}
	for name, p := range w.followed {
		if p.hold.Cause != "" {
			holds[name] = p.hold
		} else if len(p.samples) > 0 && p.state.Desired == catalog.Running {
			holds[name] = w.holdOfSample(p)
		}
	}
	return holds
}

// holdOfSample prefers an open transaction, because the status reports lag anyway.
func (w *sampler) holdOfSample(p *progress) api.Hold {
	hold := holdOf(p.config, api.HoldLag, lagRemedy, "is catching up")
	var most int64
	for _, log := range p.samples[0].logs {
		position := w.position(p, log.Source)
		if s := p.stops[log.Source]; s != nil && s.obstacle.Transaction && position < log.Next {
			return holdOf(p.config, api.HoldTransaction, "let its producer commit or abort it, or restart that producer",
				"waits for an open transaction at offset %d of %s", s.obstacle.Offset, partitionName(log))
		}
		if log.Next-position > most {
			most = log.Next - position
			hold.Text = fmt.Sprintf("connector %s has not read %s up to offset %d yet", p.config.Name, partitionName(log), log.Next)
		}
	}
	return hold
}
