package ingest

// The tails of checkpoints: fingerprints of the last records that an owner has decided.

import (
	"cmp"
	"context"
	"encoding/binary"
	"time"

	"github.com/cespare/xxhash/v2"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/offsets"
)

// fingerprint hashes what every mirror preserves of a data record. Some mirrors add headers, so those
// are left out. The hash is part of the data format.
func fingerprint(r *kgo.Record) offsets.Record {
	at := r.Timestamp.UnixMilli()
	var parts [24]byte
	binary.LittleEndian.PutUint64(parts[0:], uint64(at))
	binary.LittleEndian.PutUint64(parts[8:], xxhash.Sum64(r.Key))
	binary.LittleEndian.PutUint64(parts[16:], xxhash.Sum64(r.Value))
	return offsets.Record{Offset: r.Offset, Time: at, Hash: max(xxhash.Sum64(parts[:]), 1)}
}

// extendTail adds the next records of a log to a tail. It hashes only those that the tail keeps: the
// records of the last two timestamps, and at least offsets.TailRecent.
func extendTail(t *offsets.Tail, records []*kgo.Record) {
	// Walk back to the first record that the tail keeps.
	from := len(records)
	kept, timestamps := 0, 0
	var previous int64
	for ; from > 0; from-- {
		r := records[from-1]
		if r.Attrs.IsControl() {
			continue
		}
		if at := r.Timestamp.UnixMilli(); kept == 0 || at != previous {
			if timestamps >= 2 && kept >= offsets.TailRecent {
				t.Restart()
				break
			}
			timestamps++
			previous = at
		}
		kept++
	}

	for i, r := range records {
		if r.Attrs.IsControl() {
			continue
		}
		if i < from {
			t.Pass(r.Offset, r.Timestamp.UnixMilli())
		} else {
			t.Add(fingerprint(r))
		}
	}
}

// chunkTail is the tail of the records below the end of a chunk. A watermark is always such an end.
type chunkTail struct {
	next int64
	tail offsets.Tail
}

// watermark returns the offset below which everything is decided, with its mark.
func (o *owner) watermark() Checkpoint {
	o.mu.Lock()
	defer o.mu.Unlock()
	low := Checkpoint{Source: o.source, Next: o.mu.tracker.Low(), Mark: offsets.Mark{Epoch: o.mu.epoch}}
	for len(o.mu.tails) > 1 && o.mu.tails[1].next <= low.Next {
		o.mu.tails = o.mu.tails[1:]
	}
	if o.mu.tails[0].next == low.Next {
		low.Mark.Tail = o.mu.tails[0].tail
	}
	return low
}

// toPublish returns the watermark, and whether the cluster lacks it or its mark. An idle partition
// gets its mark that way after an upgrade.
func (o *owner) toPublish() (_ Checkpoint, changed bool) {
	low := o.watermark()
	o.mu.Lock()
	defer o.mu.Unlock()
	return low, low.Next > o.mu.checkpoint || (low.Mark != o.mu.published && low.Mark != offsets.Mark{})
}

// learnWindows are the numbers of offsets that learn reads, until it has seen two timestamps. The first
// is small because records may be large.
var learnWindows = []int64{16, 1 << 10, 1 << 16}

// learn reads the tail of a checkpoint that has none, because an older data format or a seek has set
// it. first is where the log starts. It also returns the leader epoch of the offset before next, or -1.
func (r *logReader) learn(ctx context.Context, topic string, source offsets.Source, first, next int64) (offsets.Tail, int32, error) {
	var tail offsets.Tail
	epoch := int32(-1)
	for _, window := range learnWindows {
		tail = offsets.Tail{}
		in := offsets.Range{First: max(first, next-window), Next: next}
		err := r.Read(ctx, Log{Source: source, Topic: topic, Range: in}, func(records []*kgo.Record) bool {
			extendTail(&tail, records)
			if last := records[len(records)-1]; last.Offset == next-1 {
				epoch = last.LeaderEpoch
			}
			return true
		})
		if err != nil {
			return offsets.Tail{}, -1, err
		}
		if tail.Older.Records > 0 || in.First == first {
			break
		}
	}
	return tail, epoch, nil
}

// emptySince returns the tail of a partition whose records have all expired, and that had no unread one at
// some time. A mirror may keep records for longer, and the time then estimates which ones were read.
func emptySince(known offsets.Tail, at time.Time) offsets.Tail {
	return offsets.Tail{Latest: cmp.Or(known.Latest, at.UnixMilli())}
}

// missingTail returns what a log shows of the tail of the checkpoint next, whose known one is empty, and
// the epoch that learn returns. The log's end was listed no earlier than listed. A failed read leaves the
// tail empty.
func (r *logReader) missingTail(ctx context.Context, log Log, next int64, known offsets.Tail, listed time.Time) (offsets.Tail, int32) {
	switch {
	case next == log.First && next == log.Next:
		return emptySince(known, listed), -1
	case next <= log.First || next > log.Next:
		return known, -1
	}
	tail, epoch, _ := r.learn(ctx, log.Topic, log.Source, log.First, next)
	return tail, epoch
}

// learnTails gives the checkpoints of an idle connector the tails that they lack, so that it can move
// to a mirror without being resumed first. The next survey retries what fails.
func (v *surveyor) learnTails(ctx context.Context, partitions []UnreadPartition, starts kadm.ListedOffsets) {
	o := v.options
	if !o.Host.CountsIdle() {
		return
	}
	var learned []Checkpoint
	reader := newLogReader(v.client)
	for _, p := range partitions {
		source := offsets.Source{Connector: o.Name, Topic: p.TopicID, Partition: p.Partition}
		next, begun := o.Host.Checkpoint(source)
		_, diverged := o.Host.Positions().Divergence(source)
		first := starts[p.Topic][p.Partition].Offset
		if !begun || diverged || next == 0 || next < first || next > p.End {
			continue
		}
		mark, err := o.Host.Positions().Mark(ctx, source, next)
		if err != nil || !mark.Tail.Empty() {
			continue
		}

		log := Log{Source: source, Topic: p.Topic, Range: offsets.Range{First: first, Next: p.End}}
		tail, _ := reader.missingTail(ctx, log, next, mark.Tail, time.Now().Add(-requestTimeout))
		if gotTime := mark.Tail.Latest == 0 && tail.Latest != 0; gotTime || !tail.Empty() {
			learned = append(learned, Checkpoint{Source: source, Next: next, Mark: offsets.Mark{Tail: tail}})
		}
	}
	if len(learned) > 0 {
		_, _ = o.Host.Positions().Raise(ctx, learned)
	}
}
