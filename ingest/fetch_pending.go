package ingest

// Fetches without a response, which tell a silent broker from an idle topic.

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchGrace is how long a response may take after the broker's own wait for records.
const fetchGrace = 2 * time.Second

// pendingFetches is a hook of a session's client. Without it, the partitions of a silent broker would
// have a lag of 0 until two surveys have failed.
type pendingFetches struct {
	since sync.Map // time.Time by broker id: its first fetch after its last response
}

// OnBrokerWrite implements kgo.HookBrokerWrite.
func (f *pendingFetches) OnBrokerWrite(broker kgo.BrokerMetadata, key int16, _ int, _, took time.Duration, err error) {
	if kmsg.Key(key) == kmsg.Fetch && !errors.Is(err, context.Canceled) {
		f.since.LoadOrStore(broker.NodeID, time.Now().Add(-took))
	}
}

// OnBrokerRead implements kgo.HookBrokerRead. End offsets count too, because a session that is paused
// does not repeat a failed fetch.
func (f *pendingFetches) OnBrokerRead(broker kgo.BrokerMetadata, key int16, _ int, _, _ time.Duration, err error) {
	fetched := kmsg.Key(key) == kmsg.Fetch && (err == nil || errors.Is(err, context.Canceled))
	if fetched || (kmsg.Key(key) == kmsg.ListOffsets && err == nil) {
		f.since.Delete(broker.NodeID)
	}
}

// leaderSilence returns how long the leader of an owner's partition has not responded to fetches, or 0
// if none is overdue.
func (s *session) leaderSilence(o *owner, now time.Time) time.Duration {
	leader, _, _ := s.client.PartitionLeader(o.topic, o.source.Partition)
	if since, ok := s.pending.since.Load(leader); ok {
		if silence := now.Sub(since.(time.Time)); silence > s.connector.fetchWait()+fetchGrace {
			return silence
		}
	}
	return 0
}
