package kafka

// Descriptions of consumer groups, whichever protocol they have.

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Group is a group of either protocol, with its commits if it has no members.
type Group struct {
	kadm.DescribedGroup
	Assigned map[string]kadm.TopicsSet // by member id
	Commits  kadm.OffsetResponses
}

// DescribeGroups is DescribeMembers, and also fetches the commits of the empty groups.
func DescribeGroups(ctx context.Context, admin *kadm.Client, names ...string) map[string]*Group {
	out := DescribeMembers(ctx, admin, names...)
	empty := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return out[name].State != "Empty" })
	for name, commits := range admin.FetchManyOffsets(ctx, empty...) {
		if g := out[name]; g != nil {
			g.Commits, g.Err = commits.Fetched, commits.Err
		}
	}
	return out
}

// DescribeMembers describes each group, or sets its Err. A group that does not exist is empty.
//
// Nodes use the classic group protocol. But one consumer with the protocol of Kafka 4 (KIP-848)
// converts their group, and the classic request then gets a response as if it did not exist.
func DescribeMembers(ctx context.Context, admin *kadm.Client, names ...string) map[string]*Group {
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

func describeClassic(ctx context.Context, admin *kadm.Client, names []string) map[string]*Group {
	groups, err := admin.DescribeGroups(ctx, names...)
	if half := len(names) / 2; half > 0 && errors.Is(err, kerr.GroupAuthorizationFailed) { // one such group fails all
		out := describeClassic(ctx, admin, names[:half])
		maps.Copy(out, describeClassic(ctx, admin, names[half:]))
		return out
	}
	out := map[string]*Group{}
	for _, name := range names {
		described, ok := groups[name]
		g := &Group{DescribedGroup: described, Assigned: map[string]kadm.TopicsSet{}}
		if !ok {
			g.Err = OrMissing(err)
		}
		for _, m := range g.Members {
			g.Assigned[m.MemberID] = (&kadm.DescribedGroup{Members: []kadm.DescribedGroupMember{m}}).AssignedPartitions()
		}
		out[name] = g
	}
	return out
}

// describeConverted describes groups that have the protocol of Kafka 4.
func describeConverted(ctx context.Context, admin *kadm.Client, names []string) map[string]*Group {
	if len(names) == 0 { // it would mean all groups
		return nil
	}
	groups, err := admin.DescribeConsumerGroups(ctx, names...)
	if half := len(names) / 2; half > 0 && errors.As(err, new(*kadm.AuthError)) { // one such group fails all
		out := describeConverted(ctx, admin, names[:half])
		maps.Copy(out, describeConverted(ctx, admin, names[half:]))
		return out
	}
	out := map[string]*Group{}
	for _, name := range names {
		described, ok := groups[name]
		g := &Group{Assigned: map[string]kadm.TopicsSet{}}
		g.Group = name
		g.State = described.State
		g.AuthorizedOperations = described.AuthorizedOperations
		g.Err = described.Err
		if !ok {
			g.Err = OrMissing(err)
		}
		for _, m := range described.Members {
			g.Members = append(g.Members,
				kadm.DescribedGroupMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, ClientHost: m.ClientHost})
			g.Assigned[m.MemberID] = m.Assignment
		}
		out[name] = g
	}
	return out
}
