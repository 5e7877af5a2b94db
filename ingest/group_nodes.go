package ingest

// Which nodes of a cluster are members of its consumer groups.

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/kafka"
)

// NodesInGroups returns the nodes of the cluster with an id that are members of any of the consumer
// groups, sorted. With an error, it returns those of the groups that could be described.
func (k Kafka) NodesInGroups(ctx context.Context, cluster string, groups ...string) (nodes []string, err error) {
	if len(groups) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	client, err := k.newClient(kgo.WithContext(ctx))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	for _, group := range kafka.DescribeGroups(ctx, kadm.NewClient(client), groups...) {
		err = cmp.Or(err, group.Err)
		nodes = slices.AppendSeq(nodes, maps.Keys(Cluster{ID: cluster}.membersOf(group)))
	}
	slices.Sort(nodes)
	return slices.Compact(nodes), err
}
