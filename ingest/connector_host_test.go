package ingest

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/internal/codes"
	"nyala/offsets"
)

// memoryHost is a Host that keeps its Positions in memory, beside the checkpoints of a world.
type memoryHost struct {
	BaseHost
	*world
	recorded struct { // guarded by world.mu
		idle        bool
		kafka       string
		topics      []string
		diverged    map[offsets.Source]Divergence
		laggedUntil int64    // for Lagging; 0 means that nothing lags
		preceding   []string // for Precedes
	}
}

// newMemoryHost returns the host of a world whose topic app has one partition.
func newMemoryHost(t *testing.T) *memoryHost {
	h := &memoryHost{world: newWorld(t, map[string]int32{"app": 1}, kfake.ClusterID("home"))}
	h.recorded.diverged = map[offsets.Source]Divergence{}
	return h
}

// start starts a connector that has no callbacks.
func (h *memoryHost) start(change ...func(*Options)) *node {
	return h.connector(append(change, func(o *Options) {
		o.Host = h
		o.CreateCheckpoint, o.RaiseCheckpoints, o.Acquire, o.Release = nil, nil, nil, nil
	})...)
}

// locked runs f while it may use h.recorded and the checkpoints.
func (h *memoryHost) locked(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (h *memoryHost) CreateCheckpoint(ctx context.Context, sources []offsets.Source, starts []int64) ([]int64, error) {
	return h.createCheckpoint(ctx, sources, starts)
}

func (h *memoryHost) RaiseCheckpoints(ctx context.Context, next map[offsets.Source]int64) error {
	return h.raiseCheckpoints(ctx, next)
}

func (h *memoryHost) Checkpoint(source offsets.Source) (next int64, ok bool) {
	h.locked(func() { next, ok = h.mu.checkpoints.Get(source) })
	return next, ok
}

func (h *memoryHost) Decided(source offsets.Source) int64 {
	next, _ := h.Checkpoint(source)
	return next
}

func (h *memoryHost) HasRead(_ context.Context, topic string, _ offsets.TopicID) (read bool, _ error) {
	h.locked(func() { read = slices.Contains(h.recorded.topics, topic) })
	return read, nil
}

func (h *memoryHost) NoteTopic(_ context.Context, topic string) error {
	h.locked(func() { h.recorded.topics = including(h.recorded.topics, topic) })
	return nil
}

func (h *memoryHost) Idle() (idle bool) {
	h.locked(func() { idle = h.recorded.idle })
	return idle
}

func (h *memoryHost) Positions() Positions { return h }

func (h *memoryHost) Confirm(_ context.Context, kafkaID string, _ func() ([]offsets.TopicID, error)) (err error) {
	h.locked(func() {
		h.recorded.kafka = cmp.Or(h.recorded.kafka, kafkaID)
		if h.recorded.kafka != kafkaID {
			err = codes.Errorf(codes.OtherKafka, "got the Kafka cluster %s, want %s", kafkaID, h.recorded.kafka)
		}
	})
	return err
}

func (h *memoryHost) Mark(_ context.Context, source offsets.Source, next int64) (mark offsets.Mark, _ error) {
	h.locked(func() {
		mark = h.mu.checkpoints.Mark(source)
		if at, _ := h.mu.checkpoints.Get(source); at > next {
			mark.Tail = offsets.Tail{}
		}
	})
	return mark, nil
}

func (h *memoryHost) Raise(_ context.Context, to []Checkpoint) (epochs []offsets.Epoch, err error) {
	h.locked(func() {
		if h.mu.stuck {
			err = errors.New("system group has no leader")
			return
		}
		for _, at := range to {
			h.mu.checkpoints.RaiseMarked(at.Source, at.Next, at.Mark)
			epochs = append(epochs, h.mu.checkpoints.Mark(at.Source).Epoch)
		}
	})
	return epochs, err
}

func (h *memoryHost) Stored(context.Context) (map[offsets.Source]int64, error) {
	below := map[offsets.Source]int64{}
	h.locked(func() {
		for _, t := range h.mu.tablets {
			for source, next := range t.ledger.All() {
				below[source] = max(below[source], next)
			}
		}
	})
	return below, nil
}

func (h *memoryHost) Divergence(source offsets.Source) (at int64, found bool) {
	var d Divergence
	h.locked(func() { d, found = h.recorded.diverged[source] })
	return d.At, found
}

func (h *memoryHost) NoteDivergence(_ context.Context, d Divergence) error {
	h.locked(func() { h.recorded.diverged[d.Source] = d })
	return nil
}

func (h *memoryHost) Lagging(offsets.Source) (until int64, lags bool) {
	h.locked(func() { until = h.recorded.laggedUntil })
	return until, until != 0
}

func (h *memoryHost) Precedes(offsets.Source) (topics []string) {
	h.locked(func() { topics = h.recorded.preceding })
	return topics
}

// Originals returns the partitions of earlier topics with the same name.
func (h *memoryHost) Originals(topic string, source offsets.Source) (list []Original) {
	h.locked(func() {
		for other := range h.mu.checkpoints.All() {
			if tail := h.mu.checkpoints.Mark(other).Tail; other.Topic != source.Topic && !tail.Empty() {
				list = append(list, Original{Source: other, Topic: topic, Tail: tail})
			}
		}
	})
	return list
}
