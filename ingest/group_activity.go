package ingest

// What a cluster's nodes are doing in their consumer groups, as seen from outside.

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/kafka"
)

// GroupActivity is one cluster's part of a connector's consumer group.
type GroupActivity struct {
	Group   string
	Members map[string]string            // the hosts of its nodes that are members, by node
	Commits map[CommittedPartition]int64 // the offsets that it has committed
	Err     error                        // why Members or Commits are unknown

	Rebalancing bool
}

// CommittedPartition identifies the partition of a commit.
type CommittedPartition struct {
	TopicID   string // as offsets.TopicID prints it
	Partition int32
}

// ObserveGroups describes the groups of connectors that share their Kafka settings, without joining
// them. The result is by connector.
func ObserveGroups(ctx context.Context, connectors []Options) (map[string]GroupActivity, error) {
	if len(connectors) == 0 {
		return nil, nil
	}

	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, err := connectors[0].Kafka.newClient(kgo.WithContext(ctx))
	if err != nil {
		return nil, fmt.Errorf("ingest: consumer groups: %w", err)
	}
	defer client.Close()

	var names []string
	for _, o := range connectors {
		names = append(names, o.withDefaults().Group)
	}
	admin := kadm.NewClient(client)
	groups := kafka.DescribeGroups(ctx, admin, names...)
	commits := admin.FetchManyOffsets(ctx, names...)

	out := map[string]GroupActivity{}
	for i, o := range connectors {
		name := names[i]
		group := groups[name]
		activity := GroupActivity{Group: name, Members: o.Cluster.membersOf(group), Commits: map[CommittedPartition]int64{}, Err: group.Err}
		if len(activity.Members) > 0 { // otherwise the group may not exist
			activity.Rebalancing = group.State != "Stable"
			activity.Err = cmp.Or(activity.Err, commits[name].Err)
		}

		// The commits of tools and of other clusters say nothing about this cluster's nodes.
		for _, commit := range commits[name].Fetched.Sorted() {
			if origin := parseCommit(commit.Metadata); origin.of(o.Cluster) {
				activity.Commits[CommittedPartition{TopicID: origin.topic, Partition: commit.Partition}] = commit.At
			}
		}
		out[o.Name] = activity
	}
	return out, nil
}

// membersOf returns the hosts of the cluster's nodes in a group, by node.
func (c Cluster) membersOf(group *kafka.Group) map[string]string {
	hosts := map[string]string{}
	for _, m := range group.Members {
		if m.InstanceID == nil {
			continue
		}
		if node, of, ok := parseInstance(*m.InstanceID); ok && of.ID == c.ID {
			hosts[node] = strings.TrimPrefix(m.ClientHost, "/")
		}
	}
	return hosts
}
