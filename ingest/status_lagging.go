package ingest

// Monitoring of lagging partitions: fetches that return nothing, and tombstones that Kafka removes
// before they are read.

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

// laggingPartitions checks every 30 seconds whether fetches return the records of lagging
// partitions, and whether Kafka may delete records that they have not read.
type laggingPartitions struct {
	*session
	admin *kadm.Client
	// next offset of each owner that was idle at the last check
	idleAt           map[*owner]int64
	deletesKept      map[string]keeps // by topic
	retentionQueried time.Time        // when deletesKept was last requested
}

// keeps is how long a compacted topic retains a tombstone. It is 0 if the topic is not compacted or
// its configuration is not readable.
type keeps time.Duration

const (
	laggingCheckEvery   = 30 * time.Second
	retentionQueryEvery = 10 * time.Minute
)

// watchLagging exits when pollCtx is done. close waits for it.
func (s *session) watchLagging() {
	w := &laggingPartitions{session: s, admin: kadm.NewClient(s.client)}
	for wait.Sleep(s.pollCtx, laggingCheckEvery) {
		ctx, cancel := context.WithTimeout(s.pollCtx, requestTimeout)
		if w.fetchesAreEmpty(ctx) {
			s.connector.longFetchWait.Store(true)
			s.fail(fmt.Errorf("ingest: fetches return no records although some exist, as when a broker reads from tiered storage: "+
				"raising the fetch wait to %s", remoteWait))
		}
		w.warnOfMissedDeletes(ctx)
		cancel()
	}
}

// fetchesAreEmpty reports whether a partition has records although no fetch returned any
// between two checks. Before Kafka 3.9, a broker aborts a read from tiered storage when the fetch
// wait expires, and starts over with the next fetch.
func (w *laggingPartitions) fetchesAreEmpty(ctx context.Context) bool {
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
			still, topics = append(still, o), including(topics, o.topic)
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

// idleAt returns the next offset expected from Kafka, and whether the owner is waiting for nothing
// else.
func (o *owner) idleAt() (int64, bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.mu.nextFromKafka, o.mu.state == Running && o.mu.queued == 0 && !o.mu.paused && !o.mu.offsetLookup && !o.mu.draining &&
		o.mu.reason == ""
}

// warnOfMissedDeletes warns about partitions that may miss a delete. A compacted topic removes a
// tombstone some time after it was written, and a consumer that arrives later keeps the deleted row
// permanently.
func (w *laggingPartitions) warnOfMissedDeletes(ctx context.Context) {
	d, err := w.options.settingsVersions()
	if err != nil || !d.Each[len(d.Each)-1].Settings.Changes {
		return
	}
	owners := w.all()
	w.refreshRetention(ctx, owners)
	now := time.Now()
	for _, o := range owners {
		w.connector.notice(subject{"deletes may be missed", topicPartition{o.topic, o.source.Partition}},
			o.missesDeletes(time.Duration(w.deletesKept[o.topic]), now))
	}
}

// missesDeletes returns a warning if a partition lags by more than half of its topic's tombstone
// retention.
func (o *owner) missesDeletes(keeps time.Duration, now time.Time) string {
	behind := time.Duration(o.status(now).LagSeconds * float64(time.Second))
	if !o.readingSince.IsZero() { // this cluster has no older rows
		behind = min(behind, now.Sub(o.readingSince))
	}
	if keeps <= 0 || behind <= keeps/2 {
		return ""
	}
	what := "it must catch up before then, or deleted rows will remain"
	if behind > keeps {
		what = "deleted rows may remain"
	}
	return fmt.Sprintf("%s/%d is %s behind, and this compacted topic keeps deletes for %s only (delete.retention.ms): %s",
		o.topic, o.source.Partition, behind.Round(time.Hour), keeps, what)
}

// refreshRetention requests the topics' tombstone retention. If it is not readable, there is no
// warning.
func (w *laggingPartitions) refreshRetention(ctx context.Context, owners []*owner) {
	if time.Since(w.retentionQueried) < retentionQueryEvery {
		return
	}
	var topics []string
	for _, o := range owners {
		topics = including(topics, o.topic)
	}
	if len(topics) == 0 {
		return
	}
	all, err := w.admin.DescribeTopicConfigs(ctx, topics...)
	if err != nil {
		w.options.Logger.Debug("cannot read topic configuration", "error", err)
		return
	}
	w.retentionQueried, w.deletesKept = time.Now(), map[string]keeps{}
	for _, t := range all {
		if t.Err == nil && isCompacted(t) {
			ms, _ := strconv.ParseInt(configOf(t, "delete.retention.ms"), 10, 64)
			w.deletesKept[t.Name] = keeps(min(ms, int64(maxKept/time.Millisecond))) * keeps(time.Millisecond)
		}
	}
}

// maxKept is effectively infinite, and fits a Duration.
const maxKept = 100 * 365 * 24 * time.Hour

func configOf(t kadm.ResourceConfig, key string) string {
	for i := range t.Configs {
		if t.Configs[i].Key == key {
			return t.Configs[i].MaybeValue()
		}
	}
	return ""
}

func isCompacted(t kadm.ResourceConfig) bool {
	return strings.Contains(configOf(t, "cleanup.policy"), "compact")
}
