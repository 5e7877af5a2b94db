package ingest

// Descriptions of consumer groups, and the mark by which a paused connector holds its group.
//
// A paused connector has no members in its group. Another cluster, such as a restored copy, would
// take the group for free, and keep the first one out when it resumes. So the paused connector keeps
// changing a mark in the metadata of one commit. A mark that stops changing is that of a cluster
// that is gone, whose replacement may take the group.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"nyala/offsets"
)

// pauseMark follows the cluster's name in a commit's metadata, and precedes a number.
const pauseMark = " paused "

// describedGroup is a group of either protocol, with its commits if it has no members.
type describedGroup struct {
	kadm.DescribedGroup
	assigned map[string]kadm.TopicsSet // by member id
	commits  kadm.OffsetResponses
}

// describeGroups is describeMembers, and also fetches the commits of the empty groups.
func describeGroups(ctx context.Context, admin *kadm.Client, names ...string) map[string]*describedGroup {
	out := describeMembers(ctx, admin, names...)
	empty := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return out[name].State != "Empty" })
	for name, commits := range admin.FetchManyOffsets(ctx, empty...) {
		if g := out[name]; g != nil {
			g.commits, g.Err = commits.Fetched, commits.Err
		}
	}
	return out
}

// describeMembers describes each group, or sets its Err. A group that does not exist is empty.
//
// Nodes use the classic group protocol. But one consumer with the protocol of Kafka 4 (KIP-848)
// converts their group, and DescribeGroups then responds as if it did not exist.
func describeMembers(ctx context.Context, admin *kadm.Client, names ...string) map[string]*describedGroup {
	out := describeClassic(ctx, admin, names)
	var unknown []string
	for _, name := range names {
		g := out[name]
		if errors.Is(g.Err, kerr.GroupIDNotFound) || (g.Err == nil && g.State == "Dead") {
			unknown = append(unknown, name)
		}
	}
	for name, g := range describeConverted(ctx, admin, unknown) {
		absent := errors.Is(g.Err, kerr.GroupIDNotFound) || errors.Is(g.Err, kerr.UnsupportedVersion)
		beforeKafka4 := out[name].Err == nil // such a broker reports Dead, and may lack the request
		if absent || (g.Err != nil && beforeKafka4) {
			out[name].Err = nil
		} else {
			out[name] = g
		}
	}
	return out
}

func describeClassic(ctx context.Context, admin *kadm.Client, names []string) map[string]*describedGroup {
	groups, err := admin.DescribeGroups(ctx, names...)
	if half := len(names) / 2; half > 0 && errors.Is(err, kerr.GroupAuthorizationFailed) { // one such group fails all
		out := describeClassic(ctx, admin, names[:half])
		maps.Copy(out, describeClassic(ctx, admin, names[half:]))
		return out
	}
	out := map[string]*describedGroup{}
	for _, name := range names {
		described, ok := groups[name]
		g := &describedGroup{DescribedGroup: described, assigned: map[string]kadm.TopicsSet{}}
		if !ok {
			g.Err = errorOr(err)
		}
		for _, m := range g.Members {
			g.assigned[m.MemberID] = (&kadm.DescribedGroup{Members: []kadm.DescribedGroupMember{m}}).AssignedPartitions()
		}
		out[name] = g
	}
	return out
}

// describeConverted describes groups that have the protocol of Kafka 4.
func describeConverted(ctx context.Context, admin *kadm.Client, names []string) map[string]*describedGroup {
	if len(names) == 0 { // it would mean all groups
		return nil
	}
	groups, err := admin.DescribeConsumerGroups(ctx, names...)
	if half := len(names) / 2; half > 0 && errors.As(err, new(*kadm.AuthError)) { // one such group fails all
		out := describeConverted(ctx, admin, names[:half])
		maps.Copy(out, describeConverted(ctx, admin, names[half:]))
		return out
	}
	out := map[string]*describedGroup{}
	for _, name := range names {
		described, ok := groups[name]
		g := &describedGroup{assigned: map[string]kadm.TopicsSet{}}
		g.Group = name
		g.State = described.State
		g.AuthorizedOperations = described.AuthorizedOperations
		g.Err = described.Err
		if !ok {
			g.Err = errorOr(err)
		}
		for _, m := range described.Members {
			g.Members = append(g.Members,
				kadm.DescribedGroupMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost})
			g.assigned[m.MemberID] = m.Assignment
		}
		out[name] = g
	}
	return out
}

// of reports whether a cluster wrote the commit, in any incarnation of its connector.
func (o commitOrigin) of(c Cluster) bool {
	id, _, _ := strings.Cut(o.cluster.ID, ".")
	return id == c.ID
}

// holdGroup changes the pause mark. It leaves alone the commits that a tool or mirror has set. A
// failure is harmless, because the next survey tries again.
func (v *surveyor) holdGroup(ctx context.Context, topics kadm.TopicDetails) {
	o := v.options
	if o.Cluster.ID == "" || (o.CountsIdle != nil && !o.CountsIdle()) {
		return
	}
	commits, _ := v.admin.FetchOffsets(ctx, o.Group)
	for _, c := range commits.Sorted() {
		next, _ := o.Checkpoint(offsets.Source{Connector: o.Name, Topic: offsets.TopicID(topics[c.Topic].ID), Partition: c.Partition})
		u := v.unread[topicPartition{c.Topic, c.Partition}]
		final := c.At == next || (u != nil && time.Since(u.firstSeen) >= surveyEvery) // or its last owner may be about to commit
		if final && topics.Has(c.Topic) && parseCommit(c.Metadata).of(o.Cluster) {
			origin, _, _ := strings.Cut(c.Metadata, pauseMark)
			c.Metadata = fmt.Sprint(origin, pauseMark, time.Now().UnixMilli())
			_, _ = v.admin.CommitOffsets(ctx, o.Group, kadm.Offsets{c.Topic: {c.Partition: c.Offset}})
			return
		}
	}
}

// pausedHolder returns the other cluster whose pause marks are in a group's commits, and the marks.
func (o *Options) pausedHolder(group *describedGroup) (holder Cluster, marks string) {
	for _, c := range group.commits.Sorted() {
		if origin := parseCommit(c.Metadata); strings.Contains(c.Metadata, pauseMark) && !origin.of(o.Cluster) {
			holder = origin.cluster
			marks += c.Metadata
		}
	}
	return holder, marks
}
