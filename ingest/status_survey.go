package ingest

// Surveys: periodic checks of a connector's topics and group, which find unread partitions.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/kafka"
	"nyala/internal/wait"
	"nyala/offsets"
)

// surveyEvery is the interval between surveys. Each costs two small requests per node and
// connector, and one for each broker that the node reads from.
const surveyEvery = 10 * time.Second

// Survey is Kafka's view of a connector's topics and group. It covers what has no owner on any
// node: a topic that does not exist, or a partition that is assigned to another consumer.
type Survey struct {
	At      time.Time // when Kafka last listed the topics; zero: not yet
	Failed  string    // why a request failed; the other fields are then from the previous survey
	Absent  []AbsentTopic
	Missing []string          // those of Absent that do not exist
	Unread  []UnreadPartition // sorted by topic and number
	// Denied has those of Absent that this cluster's Kafka user may not read, and when this node first
	// found that.
	Denied map[string]time.Time

	Partitions int // of all its existing topics

	kafkaID     string    // of the cluster that described the topics; empty if it is unknown
	groupDenied bool      // the user may not read with the consumer group
	unreadAt    time.Time // when Unread was listed; earlier than At during a rebalance
}

// AbsentTopic is a topic that cannot be read, or a pattern that no topic matches.
type AbsentTopic struct {
	Topic string
	Why   string // what is wrong and what to do
}

// UnreadPartition is a partition that is assigned to no member of this cluster, or that is assigned
// to this node and not read yet.
type UnreadPartition struct {
	Topic     string
	TopicID   offsets.TopicID
	Partition int32
	Reader    string // the consumer that it is assigned to; empty if it is unassigned
	Next      int64  // offset where reading would start
	End       int64
	// time of the record at Next or, if unknown, when the partition was first seen unread
	Oldest  time.Time
	Undated bool // records are waiting, and Oldest is not their time
	Counted bool // this node counts it in its lag; exactly one node does
	// Expiry warns that Kafka's retention is about to reach Next, or has if Expired is set. Only
	// idle connectors check it.
	Expiry  string
	Expired bool
}

// Lag returns how many records are waiting, and for how long.
func (p *UnreadPartition) Lag(now time.Time) (records int64, seconds float64) {
	if p.End <= p.Next {
		return 0, 0
	}
	return p.End - p.Next, max(now.Sub(p.Oldest).Seconds(), 0)
}

// surveyor runs a session's surveys and keeps state between them.
type surveyor struct {
	*session
	admin  *kadm.Client
	unread map[topicPartition]*unreadHistory
}

// newSurveyor returns a surveyor without a session, which can only look up topics and offsets.
func newSurveyor(o *Options, client *kgo.Client) *surveyor {
	return &surveyor{session: &session{options: o, client: client}, admin: kadm.NewClient(client)}
}

// unreadHistory tracks a partition while it is unread.
type unreadHistory struct {
	firstSeen time.Time // when it was first seen unread
	// when it became unassigned; zero if it is assigned
	unassignedSince time.Time
	start           int64 // where it would start without a checkpoint; -1: unknown
	datedOffset     int64 // offset of the record whose time is oldestRecord; -1: none
	oldestRecord    time.Time
	rebalancedAt    time.Time // when it last triggered a rebalance
}

// survey runs surveys until pollCtx is done. close waits for it.
func (s *session) survey() {
	v := &surveyor{session: s, admin: kadm.NewClient(s.client), unread: map[topicPartition]*unreadHistory{}}
	s.awaitTopics()
	for {
		ctx, cancel := context.WithTimeout(s.pollCtx, requestTimeout)
		found := v.ask(ctx)
		s.noteTopics(ctx)
		cancel()
		if s.pollCtx.Err() != nil {
			return
		}
		if found.Failed != "" {
			s.options.Logger.Debug("cannot describe topics and group", "error", found.Failed)
		}
		s.connector.publish(found)
		if !wait.Sleep(s.pollCtx, s.options.stretched(surveyEvery, surveyEveryMax)) {
			return
		}
	}
}

// publish makes a survey the current one, and logs the denials that are new.
func (c *Connector) publish(found *Survey) {
	last := c.survey.Load()
	denied := maps.Clone(found.Denied) // a failed survey shares the map with the last one
	for topic := range denied {
		if since, known := last.Denied[topic]; known {
			denied[topic] = since
		} else {
			c.options.Logger.Warn("topic cannot be read", "topic", topic, "reason", topicDenied)
		}
	}
	if found.groupDenied && !last.groupDenied {
		c.logStall(groupDeniedStall(c.options.Group))
	}
	found.Denied = denied
	c.survey.Store(found)
}

// awaitTopics gives the client of one of many connectors a moment to resolve its pattern. The survey
// would otherwise list all topics a second time.
func (s *session) awaitTopics() {
	if s.connector.watch == nil || s.options.TopicsRegex == "" || s.options.Start.Latest {
		return
	}
	for began := time.Now(); len(s.client.GetConsumeTopics()) == 0 && time.Since(began) < requestTimeout; {
		if !wait.Sleep(s.pollCtx, fetchWait) {
			return
		}
	}
}

// ask runs one survey.
func (v *surveyor) ask(ctx context.Context) *Survey {
	// Without the topics nothing else can be checked, so the previous survey stands, with its old
	// time.
	last := v.connector.survey.Load()
	out := &Survey{At: time.Now(), Unread: last.Unread, unreadAt: last.unreadAt}
	topics, err := v.confirmedTopics(ctx, out)
	v.connector.noteMissingSASL(err)
	if err == nil && v.options.Host.WatchesTopics() {
		err = v.listLeftOut(ctx, out)
	}
	if err != nil {
		failed := *last
		failed.Failed = err.Error()
		return &failed
	}

	// Accounting remembers the end offsets that the rest of the survey measures, so it runs last.
	defer v.account(ctx, out, topics)

	// The owned partitions are measured concurrently, so that a hung broker does not use up the
	// time of the other requests.
	var owned sync.WaitGroup
	owned.Go(func() { v.measureOwned(ctx, topics) })
	defer owned.Wait()

	out.Partitions = countPartitions(topics)
	given, err := v.assignments(ctx)
	out.groupDenied = errors.Is(err, kerr.GroupAuthorizationFailed)
	// During a rebalance given is nil, and the previous survey stands.
	if err == nil && given != nil {
		v.listUnread(out, topics, given)
		v.assignIdle(out)
		err = v.measureLag(ctx, out, topics)
	}
	if err != nil {
		out.Failed = err.Error()
	}
	return out
}

func countPartitions(topics kadm.TopicDetails) (n int) {
	for _, t := range topics {
		n += len(t.Partitions)
	}
	return n
}

// listUnread finds the partitions that no node of this cluster reads.
func (v *surveyor) listUnread(out *Survey, topics kadm.TopicDetails, given *assignments) {
	out.Unread, out.unreadAt = nil, out.At

	// The histories are rebuilt, so that a partition starts a new one if it was read in between.
	stillUnread := map[topicPartition]*unreadHistory{}
	topics.EachPartition(func(p kadm.PartitionDetail) {
		// Another node of this cluster reports its own partitions. One that is assigned to this
		// node counts as read only once it has an owner.
		at := topicPartition{p.Topic, p.Partition}
		reader, taken := given.readers[at]
		if v.owner(at) != nil || (taken && !reader.self && slices.Contains(v.options.Host.Members(), reader.client)) {
			return
		}

		history := v.unread[at]
		if history == nil {
			history = &unreadHistory{firstSeen: out.At, start: -1, datedOffset: -1}
		}
		stillUnread[at] = history
		if taken {
			history.unassignedSince = time.Time{}
		} else if history.unassignedSince.IsZero() {
			history.unassignedSince = out.At
		}

		found := UnreadPartition{Topic: p.Topic, TopicID: offsets.TopicID(topics[p.Topic].ID), Partition: p.Partition,
			Next: -1, End: -1, Oldest: history.firstSeen, Counted: reader.self || given.counts}
		if taken && !reader.self {
			found.Reader = reader.String()
		}
		out.Unread = append(out.Unread, found)
	})
	v.unread = stillUnread

	slices.SortFunc(out.Unread, func(a, b UnreadPartition) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
}

// assignments maps a group's partitions to its members.
type assignments struct {
	readers map[topicPartition]reader
	// this node counts the unassigned partitions, because it is its cluster's first member
	counts bool
}

// reader is a member of the group.
type reader struct {
	client, host string
	self         bool
}

func (r reader) String() string {
	return fmt.Sprintf("client %s at %s", r.client, strings.TrimPrefix(r.host, "/"))
}

// assignments requests the members of the group. It returns nil during a rebalance.
func (v *surveyor) assignments(ctx context.Context) (*assignments, error) {
	name := v.options.Group
	group := kafka.DescribeMembers(ctx, v.admin, name)[name]
	if group.Err == nil && lacksRead(group.AuthorizedOperations) {
		group.Err = kerr.GroupAuthorizationFailed
	}
	if group.Err != nil {
		return nil, fmt.Errorf("ingest: group %s: %w", name, group.Err)
	}
	v.checkOtherClusters(&group.DescribedGroup)
	if len(group.Members) > 0 && group.State != "Stable" {
		return nil, nil
	}
	out := &assignments{readers: map[topicPartition]reader{}, counts: true}
	self, _ := v.client.GroupMetadata()
	for _, m := range group.Members {
		if m.ClientID < v.options.Kafka.ClientID && slices.Contains(v.options.Host.Members(), m.ClientID) {
			out.counts = false
		}
		for topic, partitions := range group.Assigned[m.MemberID] {
			for p := range partitions {
				out.readers[topicPartition{topic, p}] = reader{client: m.ClientID, host: m.ClientHost, self: m.MemberID == self}
			}
		}
	}
	return out, nil
}

// assignIdle requests a rebalance if the group leaves partitions unassigned.
//
// The client checks for new partitions once a minute. That is not enough after all members restart:
// a static member regains its old partitions without a new assignment, so a recently added
// partition would stay unread until a member joins or leaves. Only the group's leader can trigger a
// rebalance; requests from other members are harmless no-ops.
func (v *surveyor) assignIdle(found *Survey) {
	var idle, lasting []topicPartition
	for i := range found.Unread {
		p := &found.Unread[i]
		at := topicPartition{p.Topic, p.Partition}
		u := v.unread[at]
		if u.unassignedSince.IsZero() {
			continue
		}
		idle = append(idle, at)
		if found.At.Sub(u.unassignedSince) >= metadataAge && found.At.Sub(u.rebalancedAt) >= metadataAge {
			lasting = append(lasting, at)
			u.rebalancedAt = found.At
		}
	}
	if len(idle) > 0 {
		v.client.ForceMetadataRefresh()
	}
	if len(lasting) > 0 {
		v.options.Logger.Warn("partitions are unassigned", "partitions", fmt.Sprint(lasting))
		v.client.ForceRebalance()
	}
}

// measureLag measures the lag of the unread partitions.
func (v *surveyor) measureLag(ctx context.Context, out *Survey, topics kadm.TopicDetails) error {
	var names []string
	for _, p := range out.Unread {
		names = including(names, p.Topic)
	}
	if len(names) == 0 {
		return nil
	}
	ends, err := v.admin.ListEndOffsets(ctx, names...)
	if err != nil {
		return fmt.Errorf("ingest: end offsets of unread partitions: %w", err)
	}
	if err := v.findNext(ctx, out.Unread); err != nil {
		return err
	}
	for i := range out.Unread {
		p := &out.Unread[i]
		if end, ok := ends.Lookup(p.Topic, p.Partition); ok && end.Err == nil {
			p.End = end.Offset
		}
	}
	v.dateUnread(ctx, out, topics)
	return nil
}

// findNext finds where reading each unread partition would start: at its checkpoint, or otherwise
// at the result of findStarts, which is cached.
func (v *surveyor) findNext(ctx context.Context, list []UnreadPartition) error {
	var unknown []candidate
	for i := range list {
		p := &list[i]
		u := v.unread[topicPartition{p.Topic, p.Partition}]
		p.Next = u.start
		source := offsets.Source{Connector: v.options.Name, Topic: p.TopicID, Partition: p.Partition}
		if next, ok := v.options.Host.Checkpoint(source); ok {
			p.Next = next
		} else if u.start < 0 {
			unknown = append(unknown, candidate{topicPartition: topicPartition{p.Topic, p.Partition}, source: source})
			unknown[len(unknown)-1].commit.Offset = -1
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	if _, err := v.findStarts(ctx, unknown); err != nil {
		return err
	}
	for _, c := range unknown {
		v.unread[c.topicPartition].start = c.start
	}
	for i := range list {
		if p := &list[i]; p.Next < 0 {
			p.Next = v.unread[topicPartition{p.Topic, p.Partition}].start
		}
	}
	return nil
}
