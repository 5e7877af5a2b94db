package ingest

// A watch over partitions that are behind: records that fetches do not bring, and deletes that
// Kafka forgets before they are read.

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/internal/wait"
)

// laggingPartitions looks every 30 seconds whether fetches bring the records of partitions that are
// behind, and whether Kafka may delete what they have not read.
type laggingPartitions struct {
	*session
	admin *kadm.Client
	// next offset of each owner that had nothing to do at the last look
	idleAt         map[*owner]int64
	deletesKept    map[string]keeps // by topic
	askedRetention time.Time        // when deletesKept was asked for
}

// keeps is how long a compacted topic keeps a delete. It is 0 if the topic is not compacted, or its
// settings may not be read.
type keeps time.Duration

const (
	laggingLookEvery  = 30 * time.Second
	retentionAskEvery = 10 * time.Minute
)

// watchLagging ends with pollCtx. close waits for it.
func (s *session) watchLagging() {
	w := &laggingPartitions{session: s, admin: kadm.NewClient(s.client)}
	for wait.Sleep(s.pollCtx, laggingLookEvery) {
		ctx, cancel := context.WithTimeout(s.pollCtx, requestTimeout)
		if w.fetchesBringNothing(ctx) {
			s.connector.longFetchWait.Store(true)
			s.fail(fmt.Errorf("ingest: fetches bring no records although there are some, as when a broker reads from tiered storage: from now on each waits up to %s", remoteWait))
		}
		w.warnOfMissedDeletes(ctx)
		cancel()
	}
}

// fetchesBringNothing tells whether a partition has records although fetches brought none between
// two looks. Before Kafka 3.9 a broker that reads from tiered storage gives up when the fetch's
// wait is over, and begins anew with the next one.
func (w *laggingPartitions) fetchesBringNothing(ctx context.Context) bool {
	before := w.idleAt
	w.idleAt = map[*owner]int64{}
	if w.connector.longFetchWait.Load() || w.connector.isPaused() {
		return false
	}
	var still []*owner
	var topics []string
	for _, o := range w.all() {
		at, idle := o.idleAt()
		if !idle {
			continue
		}
		w.idleAt[o] = at
		if last, known := before[o]; known && last == at {
			still = append(still, o)
			if !slices.Contains(topics, o.topic) {
				topics = append(topics, o.topic)
			}
		}
	}
	if len(still) == 0 {
		return false
	}
	ends, err := w.admin.ListCommittedOffsets(ctx, topics...)
	return err == nil && slices.ContainsFunc(still, func(o *owner) bool {
		end, ok := ends.Lookup(o.topic, o.source.Partition)
		return ok && end.Err == nil && end.Offset > w.idleAt[o]
	})
}

// idleAt is the next offset to come from Kafka. idle says that the owner waits for nothing else.
func (o *owner) idleAt() (int64, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mu.nextFromKafka, o.mu.state == Running && o.mu.queued == 0 && !o.mu.paused && !o.mu.offsetLookup && !o.mu.draining && o.mu.reason == ""
}

// warnOfMissedDeletes warns of partitions that may never see a delete. A compacted topic removes a
// delete some time after it was written. A reader that comes later keeps the deleted row for ever.
func (w *laggingPartitions) warnOfMissedDeletes(ctx context.Context) {
	d, err := w.options.settingsVersions()
	if err != nil || !d.Each[len(d.Each)-1].Settings.Changes {
		return
	}
	owners := w.all()
	w.askRetention(ctx, owners)
	now := time.Now()
	for _, o := range owners {
		w.connector.notice(subject{"deletes may be missed", topicPartition{o.topic, o.source.Partition}}, o.missesDeletes(time.Duration(w.deletesKept[o.topic]), now))
	}
}

// missesDeletes warns if a partition is behind by more than half of the time for which its topic
// keeps deletes.
func (o *owner) missesDeletes(keeps time.Duration, now time.Time) string {
	behind := time.Duration(o.status(now).LagSeconds * float64(time.Second))
	if !o.readingSince.IsZero() { // this cluster has no rows from before then
		behind = min(behind, now.Sub(o.readingSince))
	}
	if keeps <= 0 || behind <= keeps/2 {
		return ""
	}
	what := "it must catch up before that, or rows stay that were deleted"
	if behind > keeps {
		what = "rows may stay that were deleted"
	}
	return fmt.Sprintf("%s/%d is %s behind, and this compacted topic keeps deletes for %s only (delete.retention.ms): %s",
		o.topic, o.source.Partition, behind.Round(time.Hour), keeps, what)
}

// askRetention asks how long the topics keep deletes. If that may not be read, there is no warning.
func (w *laggingPartitions) askRetention(ctx context.Context, owners []*owner) {
	if time.Since(w.askedRetention) < retentionAskEvery {
		return
	}
	var topics []string
	for _, o := range owners {
		if !slices.Contains(topics, o.topic) {
			topics = append(topics, o.topic)
		}
	}
	if len(topics) == 0 {
		return
	}
	all, err := w.admin.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		w.options.Logger.Debug("settings of topics not read", "error", err)
		return
	}
	w.askedRetention, w.deletesKept = time.Now(), map[string]keeps{}
	for _, t := range all {
		if value := configOf(t, "cleanup.policy"); t.Err == nil && strings.Contains(value, "compact") {
			ms, _ := strconv.ParseInt(configOf(t, "delete.retention.ms"), 10, 64)
			w.deletesKept[t.Name] = keeps(min(ms, int64(maxKept/time.Millisecond))) * keeps(time.Millisecond)
		}
	}
}

// maxKept is as good as for ever, and fits a Duration.
const maxKept = 100 * 365 * 24 * time.Hour

func configOf(t kadm.ResourceConfig, key string) string {
	for i := range t.Configs {
		if t.Configs[i].Key == key {
			return t.Configs[i].MaybeValue()
		}
	}
	return ""
}
