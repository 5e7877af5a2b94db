package ingest

// Logs that have lost records which were already stored.
//
// After an unclean leader election or a power failure, a log continues from an earlier offset in a new
// leader epoch. Three checks notice that, because each alone would miss a case:
//
//   - The client validates its position whenever the leader changes, and at the start of an owner. This
//     stops a partition even if no new record arrives.
//   - A worker checks each new epoch before it sends a record of it (admits). Tablets may be ahead of
//     the checkpoint, so this also covers a log that diverges above it.
//   - An assignment compares the last stored record with the log (checkLogs). A broker that was restored
//     from a snapshot of its disk reuses its epochs too.

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/ingest/internal/kafka"
	"nyala/internal/codes"
	"nyala/internal/release"
	"nyala/internal/wait"
	"nyala/offsets"
)

// divergedReason returns why a partition has stopped. The status adds the remedy from the catalog, for
// all such partitions at once.
func divergedReason(at int64) codes.Reason {
	return codes.Reasonf(codes.LogDiverged, "the partition's log was rewritten from offset %d on, because records were lost at its end "+
		"(unclean leader election or power failure)", at)
}

// failIfDiverged stops a new owner whose log is known to diverge, unless it has records to finish below
// that offset.
func (o *owner) failIfDiverged() {
	if at, found := o.session.options.Host.Positions().Divergence(o.source); found && at <= o.start {
		o.failWith(Failed, failure{Reason: divergedReason(at)})
	}
}

// stopsAtDivergence stops the owner if the log is known to diverge at or below last. There are no
// records from the position up to first.
func (w *worker) stopsAtDivergence(first, last int64) bool {
	at, found := w.session.options.Host.Positions().Divergence(w.source)
	if !found {
		return false
	}
	w.chunkEnd = min(w.chunkEnd, at)
	if last < at {
		return false
	}
	w.passEmpty(min(first, at))
	w.failWith(Failed, failure{Reason: divergedReason(at)})
	return true
}

// admits reports whether r, the first record of a chunk, continues the log that was stored. Otherwise
// the owner has stopped. It sets chunkEnd.
func (w *worker) admits(r *kgo.Record) bool {
	w.chunkEnd = math.MaxInt64
	if w.stopsAtDivergence(r.Offset, r.Offset) {
		return false
	}
	w.mu.Lock()
	known := w.mu.epoch
	w.mu.Unlock()
	var err error
	switch {
	case r.Offset < w.position:
		w.session.rewritten(w.owner, -1, w.position)
		return false
	case r.LeaderEpoch < 0, known.Known && r.LeaderEpoch == known.Number:
		return true
	case !known.Known:
		return w.enterFirstEpoch(r) == nil
	case r.LeaderEpoch > known.Number:
		err = w.enterEpoch(r, known)
	case r.Offset < known.First: // an earlier owner had got further
		w.chunkEnd = min(w.chunkEnd, known.First)
		return true
	default:
		err = w.diverges(known.First)
	}
	return err == nil && w.admits(r) // now with the epoch or the divergence that was recorded
}

// errOwnerStopped ends the work of an owner that has failed.
var errOwnerStopped = errors.New("ingest: the owner has stopped")

// enterFirstEpoch records the leader epoch of r for a source that has none. After an upgrade, a restore
// or a recovery, tablets may have later records of any epoch, so it waits until r is past those.
func (w *worker) enterFirstEpoch(r *kgo.Record) error {
	if !w.isFirst {
		stored, err := w.storedBelow()
		if err != nil || r.Offset < stored {
			w.chunkEnd = min(w.chunkEnd, stored)
			return err
		}
	}
	_, err := w.recordEpoch(offsets.Epoch{Known: true, Number: r.LeaderEpoch, First: r.Offset})
	return err
}

// enterEpoch records the newer leader epoch of r, unless tablets have records from the offset at which
// the known epoch ends. In that case it records the divergence.
func (w *worker) enterEpoch(r *kgo.Record, known offsets.Epoch) error {
	end := r.Offset
	if listed, ok := w.endOfKnownEpoch(known); ok {
		end = min(end, listed)
	}
	stored, err := w.storedBelow()
	if err != nil {
		return err
	}
	if max(stored, w.position) <= end {
		_, err := w.recordEpoch(offsets.Epoch{Known: true, Number: r.LeaderEpoch, First: r.Offset})
		return err
	}
	// Those records may be of r's epoch, which another owner has recorded meanwhile.
	if newest, err := w.recordEpoch(known); err != nil || newest != known {
		return err
	}
	return w.diverges(end)
}

// endOfKnownEpoch returns nothing after a gap, in which the epoch may have ended without a loss.
func (w *worker) endOfKnownEpoch(known offsets.Epoch) (end int64, ok bool) {
	if w.tail.Empty() {
		return 0, false
	}
	return newLogReader(w.session.client).divergenceOf(w.ctx, w.topic, w.source.Partition, known, known.Number)
}

// divergenceOf returns the offset from which the log has no record that was read in an epoch. If it
// lacks the known epoch entirely, then it diverges where that began, or earlier.
func (r *logReader) divergenceOf(ctx context.Context, topic string, partition int32, known offsets.Epoch, epoch int32) (int64, bool) {
	end, found, ok := r.EndOfEpoch(ctx, topic, partition, epoch)
	if ok && known.Known && found < epoch && epoch == known.Number {
		end = min(end, known.First)
	}
	return end, ok
}

// recordEpoch stores an epoch unless a newer one is stored, and adopts and returns the stored one.
func (w *worker) recordEpoch(epoch offsets.Epoch) (offsets.Epoch, error) {
	at := Checkpoint{Source: w.source, Next: w.start, Mark: offsets.Mark{Epoch: epoch}}
	err := w.awaitCluster("record a new leader epoch", func(ctx context.Context) error {
		stored, err := w.session.options.Host.Positions().Raise(ctx, []Checkpoint{at})
		if err == nil {
			epoch = stored[0]
		}
		return err
	})
	if err != nil {
		return epoch, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.epoch = epoch
	return epoch, nil
}

// diverges records a divergence that the worker has found, so that stopsAtDivergence sees it.
func (w *worker) diverges(at int64) error {
	return w.awaitCluster("record that its log was rewritten", func(ctx context.Context) error {
		return w.session.options.Host.Positions().NoteDivergence(ctx, Divergence{Source: w.source, Topic: w.topic, At: at, Exact: true})
	})
}

// awaitCluster retries a request until it succeeds or the owner stops, and shows in the status what the
// partition waits for.
func (w *worker) awaitCluster(what string, request func(context.Context) error) error {
	defer w.setRangeWait(codes.Reason{})
	return retry(w.ctx, func() error {
		err := request(w.ctx)
		if err != nil && w.ctx.Err() == nil {
			w.setRangeWait(codes.Reasonf("", "waits to %s: %v", what, err))
		}
		return err
	})
}

// storedOffsets caches Positions.Stored, because the leaders of many partitions change at once.
type storedOffsets struct {
	turn  chan struct{} // holds a token while an owner uses the other fields, which may take a request
	below map[offsets.Source]int64
	asked time.Time
}

// storedBelow returns the offset from which no earlier owner has stored a record.
func (w *worker) storedBelow() (int64, error) {
	s := w.session
	cache := &s.stored
	select {
	case cache.turn <- struct{}{}:
		defer func() { <-cache.turn }()
	case <-w.ctx.Done():
		return 0, w.ctx.Err()
	}
	if !cache.asked.After(w.began) {
		err := w.awaitCluster("compare a new leader's log with the tablets", func(ctx context.Context) error {
			asked := time.Now()
			below, err := s.options.Host.Positions().Stored(ctx)
			if err == nil {
				cache.below, cache.asked = below, asked
			}
			return err
		})
		if err != nil {
			return 0, err
		}
	}
	return cache.below[w.source], nil
}

// rewritten stops o, because the client has found that the log no longer continues at next. epoch is
// that of the record before, or -1. Brokers respond by topic name, so the topic may instead have been
// deleted and recreated; in that case the reason is corrected.
func (s *session) rewritten(o *owner, epoch int32, next int64) {
	o.fail(Failed, fmt.Sprintf("the partition's log was rewritten below offset %d, because records were lost at its end "+
		"(unclean leader election or power failure)", next))
	s.spawn(func() {
		for check := range recreatedChecks {
			if why := s.recreated(o); why != "" {
				o.replaceFailure(TopicRecreated, codes.Reason{Text: why})
				return
			}
			if check == 0 {
				s.noteRewritten(o, epoch, next)
			}
			if !wait.Sleep(s.ctx, recreatedPause) {
				return
			}
		}
	})
}

// noteRewritten finds and records where the log of a failed owner diverges. If some records below that
// offset are undecided, a new owner finishes them.
func (s *session) noteRewritten(o *owner, epoch int32, next int64) {
	<-o.workerDone
	o.mu.Lock()
	mark := offsets.Mark{Tail: o.mu.tails[len(o.mu.tails)-1].tail, Epoch: o.mu.epoch}
	o.mu.Unlock()
	var d Divergence
	err := retry(s.ctx, func() (err error) {
		if s.recreated(o) != "" {
			return errOwnerStopped
		}
		if d, err = newLogReader(s.client).locate(s.ctx, o.topic, Checkpoint{Source: o.source, Next: next, Mark: mark}, epoch); err != nil {
			return err
		}
		return s.options.Host.Positions().NoteDivergence(s.ctx, d)
	}, errOwnerStopped)
	if err != nil {
		return
	}
	o.replaceFailure(Failed, divergedReason(d.At))
	if o.watermark().Next < d.At {
		o.requestRestart()
	}
}

// locate finds where a log diverges that does not continue at a position. epoch is that of the record
// before the position, or -1. If epochs do not show it, it is estimated from timestamps.
func (r *logReader) locate(ctx context.Context, topic string, at Checkpoint, epoch int32) (Divergence, error) {
	d := Divergence{Source: at.Source, Topic: topic}
	// The known epoch may have begun above the position. No record of a newer one was read, so the first
	// of those in the log still shows the divergence.
	if epoch < 0 && at.Mark.Epoch.Known && !at.Mark.Tail.Empty() {
		epoch = at.Mark.Epoch.Number
	}
	if end, ok := r.divergenceOf(ctx, topic, at.Source.Partition, at.Mark.Epoch, epoch); ok && end < at.Next {
		// A broker that was restored from a snapshot may have continued the same epoch, and then
		// reports the end of its log.
		last, err := r.FirstSince(ctx, topic, at.Source.Partition, kafka.TimeOfEnd)
		if err != nil {
			return d, err
		}
		if _, _, hasNewer := r.EndOfEpoch(ctx, topic, at.Source.Partition, epoch+1); end < last || hasNewer {
			d.At, d.Exact = end, true
			return d, nil
		}
	}
	in, err := r.Bounds(ctx, topic, at.Source.Partition)
	in.Next = min(in.Next, at.Next)
	d.At = in.Next
	if err != nil || at.Mark.Tail.Empty() {
		return d, err
	}
	match, err := r.find(ctx, Log{Source: at.Source, Topic: topic, Range: in}, at.Mark.Tail)
	d.At = min(d.At, match.Since)
	return d, err
}

// validatesEpochs reports whether the client may validate the candidates' offsets. Some services lack the
// request for that, and the client would then never fetch.
func (s *session) validatesEpochs(ctx context.Context, candidates []candidate) bool {
	if !slices.ContainsFunc(candidates, func(c candidate) bool { return c.mark.Epoch.Known }) {
		return true // the client has already dropped the epochs of commits if it must
	}
	ctx, cancel := context.WithTimeout(ctx, listEndsTimeout)
	defer cancel()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "nyala", release.Number
	resp, err := req.RequestWith(ctx, s.client)
	if err != nil || resp.ErrorCode != 0 {
		return true
	}
	return slices.ContainsFunc(resp.ApiKeys, func(k kmsg.ApiVersionsResponseApiKey) bool {
		return k.ApiKey == kmsg.OffsetForLeaderEpoch.Int16()
	})
}

const (
	checkLogsTimeout = 5 * time.Second // for all partitions of an assignment
	checksAtOnce     = 8
)

// checkLogs sets the marks of the candidates, whose checkpoints are starts. It compares each tail with
// the log, and reads the tails that are missing. A log that cannot be read now is left to the other
// checks, so that one slow partition does not hold up the group.
func (s *session) checkLogs(ctx context.Context, candidates []candidate, starts []int64, ends kadm.ListedOffsets) (err error) {
	// Every owner needs its mark. Only a log with records below the checkpoint can be compared, and
	// a known divergence need not be found again.
	var toRead []int
	for i := range candidates {
		c := &candidates[i]
		if c.mark, err = s.options.Host.Positions().Mark(ctx, c.source, starts[i]); err != nil {
			return fmt.Errorf("ingest: the checkpoint of %s/%d: %w", c.topic, c.partition, err)
		}
		if _, diverged := s.options.Host.Positions().Divergence(c.source); starts[i] > 0 && !diverged {
			toRead = append(toRead, i)
		}
	}
	if len(toRead) == 0 {
		return nil
	}

	// The session's client would queue these fetches after one that waits for new records.
	client, err := s.options.Kafka.newClient(kgo.WithContext(ctx))
	if err != nil {
		return fmt.Errorf("ingest: %w", err)
	}
	defer client.Close()

	// Only the comparison has a timeout. A log that is known to differ must not be read, so its
	// divergence is recorded however long that takes.
	reading, cancel := context.WithTimeout(ctx, checkLogsTimeout)
	defer cancel()
	errs := make([]error, len(candidates))
	wait.Each(toRead, checksAtOnce, func(i int) {
		c := &candidates[i]
		end, _ := ends.Lookup(c.topic, c.partition)
		if reader := newLogReader(client); !reader.fits(reading, c, starts[i], end.Offset) {
			errs[i] = s.noteMisfit(ctx, reader, c, starts[i])
		}
	})
	return errors.Join(errs...)
}

// fits compares the tail of a candidate with its log, which ends at end, or reads a missing tail. It
// returns false only if the log has other records.
func (r *logReader) fits(ctx context.Context, c *candidate, start, end int64) bool {
	if c.mark.Tail.Empty() {
		asked := time.Now().Add(-checkLogsTimeout - listEndsTimeout) // end is not older
		first, err := r.FirstSince(ctx, c.topic, c.partition, kafka.TimeOfStart)
		if err != nil {
			return true
		}
		log := Log{Source: c.source, Topic: c.topic, Range: offsets.Range{First: first, Next: end}}
		tail, epoch := r.missingTail(ctx, log, start, c.mark.Tail, asked)
		c.mark.Tail = tail
		if start == end && epoch >= 0 && !c.mark.Epoch.Known { // otherwise tablets may have records of a newer epoch
			c.mark.Epoch = offsets.Epoch{Known: true, Number: epoch, First: start - 1}
		}
		return true
	}

	// The log differs if another record is at the offset of the last stored one, or a data record follows
	// it below the checkpoint. A missing record proves nothing, because compaction may have removed it.
	tail, same := c.mark.Tail, true
	fromLast := Log{Source: c.source, Topic: c.topic, Range: offsets.Range{First: tail.Last, Next: start}}
	_ = r.Read(ctx, fromLast, func(records []*kgo.Record) bool {
		for _, record := range records {
			if !record.Attrs.IsControl() && (record.Offset != tail.Last || fingerprint(record).Hash != tail.Recent[0]) {
				same = false
			}
		}
		return same
	})
	return same
}

// noteMisfit records where the log of a candidate diverges, which does not have its tail.
func (s *session) noteMisfit(ctx context.Context, r *logReader, c *candidate, start int64) error {
	d, err := r.locate(ctx, c.topic, Checkpoint{Source: c.source, Next: start, Mark: c.mark}, c.mark.Before(start))
	if err != nil {
		return fmt.Errorf("ingest: the log of %s/%d was rewritten, and cannot be searched: %w", c.topic, c.partition, err)
	}
	if !d.Exact {
		d.At = min(d.At, c.mark.Tail.Last)
	}
	return s.options.Host.Positions().NoteDivergence(ctx, d)
}
