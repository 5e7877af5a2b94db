package recovery

// Signs of life in the consumer groups.

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"
	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/ingest"
)

// queryGroups updates groups. A group that Kafka does not describe keeps its last members.
func (s *search) queryGroups(ctx context.Context) {
	var connectors []ingest.Options
	var failed []error
	running := false
	for _, c := range s.Definition.Connectors() {
		o, err := s.OptionsOf(c)
		if err != nil {
			failed = append(failed, err)
			continue
		}
		k, known := s.Catalog.Snapshot().Connector(c.Name)
		connectors, running = append(connectors, o), running || known && k.Desired == catalog.Running
	}
	groups, err := observeGroups(ctx, connectors)
	for _, name := range slices.Sorted(maps.Keys(groups)) {
		g := groups[name]
		if g.Err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", g.Group, g.Err))
		}
		if len(s.proofs) == 0 && s.advances(name, g) {
			s.proofs = append(s.proofs, "the committed offsets of the consumer group "+g.Group+" advance")
		}
		if g.Rebalancing {
			s.rebalanced = time.Now()
		}
		if g.Err == nil || len(g.Members) > 0 {
			s.groups[name] = g
		}
	}
	switch {
	case err != nil:
		s.unchecked = append(s.unchecked, fmt.Sprintf("the consumer groups (%v)", err))
	case len(failed) > 0:
		s.unchecked = append(s.unchecked, fmt.Sprintf("%s (%v)", english.Plural(len(failed), "consumer group", ""), failed[0]))
	case !running:
		s.unchecked = append(s.unchecked, "the consumer groups, because no connector is running")
	}
}

// observeGroups is ingest.ObserveGroups for connectors of any Kafka clusters. With an error, it returns
// the groups of the other clusters.
func observeGroups(ctx context.Context, connectors []ingest.Options) (map[string]ingest.GroupActivity, error) {
	byKafka := map[string][]ingest.Options{}
	for _, o := range connectors {
		byKafka[o.Kafka.Name] = append(byKafka[o.Kafka.Name], o)
	}
	found := make([]map[string]ingest.GroupActivity, len(byKafka))
	var queries errgroup.Group
	for i, kafka := range slices.Sorted(maps.Keys(byKafka)) {
		queries.Go(func() (err error) {
			found[i], err = ingest.ObserveGroups(ctx, byKafka[kafka])
			return err
		})
	}
	err := queries.Wait()
	all := map[string]ingest.GroupActivity{}
	for _, groups := range found {
		maps.Copy(all, groups)
	}
	return all, err
}

// advances reports whether a connector's checkpoints are being raised elsewhere. The surviving nodes
// cannot raise them without the catalog's quorum, but may still commit those that they have.
func (s *search) advances(connector string, now ingest.GroupActivity) bool {
	if s.planned.Catalog == "" {
		return false
	}
	return slices.ContainsFunc(s.Catalog.Checkpoints(), func(c catalog.Checkpoint) bool {
		if c.Source.Connector != connector {
			return false
		}
		p := ingest.CommittedPartition{TopicID: c.Source.Topic.String(), Partition: c.Source.Partition}
		before, seen := s.groups[connector].Commits[p]
		return seen && now.Commits[p] > max(before, c.Next)
	})
}

// memberships names one group for each member that has not responded. That includes the nodes which
// joined the cluster after this one was cut off.
func (s *search) memberships() []string {
	signs := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(s.groups)) {
		for node, host := range s.groups[name].Members {
			isLost := slices.ContainsFunc(s.planned.command.Lost, func(m catalog.Member) bool { return m.Node == node })
			if isLost || !slices.Contains(s.planned.responded, node) {
				signs[node] = fmt.Sprintf("%s is a member of the consumer group %s, from %s", node, s.groups[name].Group, host)
			}
		}
	}
	return slices.Sorted(maps.Values(signs))
}
