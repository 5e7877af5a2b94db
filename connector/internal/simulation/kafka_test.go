package simulation

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// addPartitions adds a partition to a topic without repeated keys.
func (s *simulation) addPartitions(string) {
	for _, t := range topicsOf(s.streams) {
		if t.repeat || t.partitions > 6 {
			continue
		}
		s.note("a partition for %s", t.name)
		s.renewClients() // the controller may have changed
		r, err := kadm.NewClient(s.producer()).CreatePartitions(context.Background(), 1, t.name)
		if err == nil {
			err = r.Error()
		}
		if errors.Is(err, kerr.NotController) {
			s.note("kafka's controller is away")
			continue
		}
		if err != nil {
			s.T.Fatal(err)
		}
		t.partitions++
		s.renewClients()
	}
}

// deleteRecords lets Kafka's retention delete records that may be unread.
func (s *simulation) deleteRecords(string) {
	for _, st := range s.streams {
		if !st.skip {
			continue
		}
		s.readEnds()
		for p := range st.partitions {
			end := st.ends[p]
			_, read := s.marks[s.source(st, p)]
			if end <= st.deleted[p] || !read || s.Rand.IntN(2) == 0 { // records are not lost before reading has started
				continue
			}
			to := st.deleted[p] + 1 + s.Rand.Int64N(end-st.deleted[p])
			s.note("%s/%d: records below %d are deleted", st.name, p, to)
			st.deleted[p] = to
			if err := s.Broker.DeleteRecords(st.name, p, to); err != nil {
				s.T.Fatal(err)
			}
		}
	}
}

// groupErrors are the errors that a coordinator may return for each request of a member.
var groupErrors = map[kmsg.Key][]*kerr.Error{
	kmsg.OffsetCommit: {kerr.NotCoordinator, kerr.CoordinatorLoadInProgress, kerr.UnknownMemberID, kerr.IllegalGeneration,
		kerr.RebalanceInProgress, kerr.RequestTimedOut},
	kmsg.OffsetFetch: {kerr.NotCoordinator, kerr.CoordinatorLoadInProgress, kerr.UnstableOffsetCommit},
	kmsg.Heartbeat: {kerr.NotCoordinator, kerr.CoordinatorNotAvailable, kerr.UnknownMemberID, kerr.IllegalGeneration,
		kerr.RebalanceInProgress},
	kmsg.JoinGroup:       {kerr.NotCoordinator, kerr.CoordinatorLoadInProgress, kerr.UnknownMemberID},
	kmsg.SyncGroup:       {kerr.NotCoordinator, kerr.UnknownMemberID, kerr.IllegalGeneration, kerr.RebalanceInProgress},
	kmsg.FindCoordinator: {kerr.CoordinatorNotAvailable},
	kmsg.LeaveGroup:      {kerr.NotCoordinator, kerr.UnknownMemberID},
}

// fetchErrors are the errors of a broker that has lost its leadership or its disk, or has no
// metadata yet.
var fetchErrors = []*kerr.Error{
	kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.KafkaStorageError, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch,
	kerr.OffsetNotAvailable, kerr.OffsetOutOfRange, kerr.RequestTimedOut,
}

// reject makes Kafka return errors until the next heal.
func (s *simulation) reject(f kfake.Fault) {
	s.rejections = append(s.rejections, s.Broker.Fault(f))
}

// failGroup makes some requests of a group's members fail.
func (s *simulation) failGroup(string) {
	group := "nyala-" + s.streams[s.Rand.IntN(len(s.streams))].connector
	keys := []kmsg.Key{kmsg.OffsetCommit, kmsg.OffsetFetch, kmsg.Heartbeat, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.FindCoordinator,
		kmsg.LeaveGroup}
	for range 1 + s.Rand.IntN(3) {
		key := keys[s.Rand.IntN(len(keys))]
		f := kfake.Fault{Keys: []kmsg.Key{key}, Group: group, Count: 1 + s.Rand.IntN(6),
			Err: groupErrors[key][s.Rand.IntN(len(groupErrors[key]))]}
		s.note("%d times %s of %s: %s", f.Count, key.Name(), group, f.Err.Message)
		s.reject(f)
	}
}

// failFetch makes some fetches of a topic fail.
func (s *simulation) failFetch(string) {
	f := kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Topic: s.streams[s.Rand.IntN(len(s.streams))].name, Count: 1 + s.Rand.IntN(20)}
	f.Err = fetchErrors[s.Rand.IntN(len(fetchErrors))]
	s.note("%d fetches of %s: %s", f.Count, f.Topic, f.Err.Message)
	s.reject(f)
}

// loseCoordinator cuts a node off from its groups' coordinators, while it still fetches and reaches
// its peers. It continues to own partitions that the group has reassigned.
func (s *simulation) loseCoordinator(id string) {
	s.note("%s has no coordinator", id)
	is := func(instance *string) bool { return instance != nil && strings.HasPrefix(*instance, id+".") }
	s.reject(kfake.Fault{
		Keys: []kmsg.Key{kmsg.Heartbeat, kmsg.JoinGroup, kmsg.SyncGroup, kmsg.OffsetCommit}, Count: -1, Err: kerr.CoordinatorNotAvailable,
		When: func(r kmsg.Request) bool {
			switch r := r.(type) {
			case *kmsg.HeartbeatRequest:
				return is(r.InstanceID)
			case *kmsg.JoinGroupRequest:
				return is(r.InstanceID)
			case *kmsg.SyncGroupRequest:
				return is(r.InstanceID)
			case *kmsg.OffsetCommitRequest:
				return is(r.InstanceID)
			}
			return false
		},
	})
}

// stopBroker cuts all nodes off from one broker until the next heal. Its partitions and groups stay
// there, as if Kafka could not fail over; other faults move them.
func (s *simulation) stopBroker(string) {
	addr := s.Broker.ListenAddrs()[s.Rand.IntN(simBrokers)]
	s.note("broker %s stops", addr)
	for _, id := range s.IDs() {
		s.Wires[id].Reject(addr)
	}
}

// healKafka ends all Kafka faults.
func (s *simulation) healKafka() {
	for _, r := range s.rejections {
		r.Remove()
	}
	s.rejections = nil
	for _, id := range s.IDs() {
		s.Wires[id].Reject("")
	}
}

// groupTimeout is longer than any rebalance may take.
const groupTimeout = 90 * time.Second

// freeGroups works around a bug in kfake. It restarts the wait for a group's members whenever one
// of them rejoins, whereas Kafka has one deadline, so members that time out and rejoin in turn wait
// forever. With only one of them left, the wait ends.
func (s *simulation) freeGroups() {
	stuck := map[string]int32{}
	for _, st := range s.streams {
		if g := s.Broker.GroupInfo("nyala-" + st.connector); g != nil && g.State == "PreparingRebalance" {
			stuck["nyala-"+st.connector] = g.Epoch
		}
	}
	if len(stuck) == 0 {
		return
	}
	for end := time.Now().Add(groupTimeout); time.Now().Before(end); time.Sleep(time.Second) {
		for name, epoch := range stuck {
			if g := s.Broker.GroupInfo(name); g == nil || g.State != "PreparingRebalance" || g.Epoch != epoch {
				delete(stuck, name)
			}
		}
		if len(stuck) == 0 {
			return
		}
	}
	s.note("kfake's groups are stuck: %v", stuck)
	for _, id := range s.IDs()[1:] {
		s.Kill(id, 1)
	}
	time.Sleep(groupTimeout)
	for _, id := range s.IDs()[1:] {
		s.boot(id)
	}
}

// expireMembers works around a bug in kfake. It starts a new member's session timer only with a response that it
// has sent, so a node that dies while it joins stays in its group forever.
func (s *simulation) expireMembers(dead []string) error {
	admin := kadm.NewClient(s.producer())
	groups, err := admin.DescribeGroups(s.T.Context())
	if err != nil {
		return err
	}
	for _, g := range groups.Sorted() {
		for _, m := range g.Members {
			if m.InstanceID != nil && slices.ContainsFunc(dead, func(id string) bool { return strings.HasPrefix(*m.InstanceID, id+".") }) {
				s.note("kfake has not expired %s in %s", *m.InstanceID, g.Group)
				if _, err := admin.LeaveGroup(s.T.Context(), kadm.LeaveGroup(g.Group).InstanceIDs(*m.InstanceID)); err != nil {
					return err
				}
			}
		}
	}
	return nil
}
