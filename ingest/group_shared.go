package ingest

// A check that keeps two Nyala clusters out of one consumer group.

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/internal/kafka"
)

// A consumer group assigns each partition to one member. Two Nyala clusters in one group, such as
// production and a test cluster with a copy of its configuration, would each get only part of the
// rows, and both would look healthy.
//
// A node that finds members of another cluster in the group does not join, and checks again later.
// Two clusters that start simultaneously may both find the group empty and join. So members check
// again with each survey, and the younger cluster leaves. All nodes of both see the same two
// clusters, so they agree on which one that is. It then finds the other cluster in the group and
// stays out.
const (
	otherClustersPoll = 10 * time.Second
	// otherClustersGone is how long another cluster must be absent before this one joins. All nodes
	// of a cluster may restart at once, and must be able to rejoin their own group.
	otherClustersGone = 30 * time.Second
)

// otherMember is a member of another Nyala cluster.
type otherMember struct {
	cluster    Cluster
	node, host string
}

// otherMembers lists the members of other clusters in the connector's group.
func (o *Options) otherMembers(group *kadm.DescribedGroup) (found []otherMember) {
	for _, m := range group.Members {
		if m.InstanceID == nil {
			continue
		}
		if node, c, ok := parseInstance(*m.InstanceID); ok && c.ID != o.Cluster.ID {
			found = append(found, otherMember{cluster: c, node: node, host: strings.TrimPrefix(m.ClientHost, "/")})
		}
	}
	return found
}

// sharedGroup describes the other cluster in the group, and the remedy.
func (o *Options) sharedGroup(found []otherMember) string {
	first := slices.MinFunc(found, func(a, b otherMember) int { return strings.Compare(a.node, b.node) })
	text := fmt.Sprintf("the consumer group %s is used by another Nyala cluster, %s (id %s, node %s at %s), and each would get only part "+
		"of the rows: give this connector a `consumer_group` of its own, or stop the other cluster",
		o.Group, first.cluster.Name, first.cluster.ID, first.node, first.host)
	if first.cluster.Name == o.Cluster.Name {
		text += fmt.Sprintf(
			"; if that is this cluster before its data were deleted, wait: Kafka forgets it after %s, and this one joins %s later",
			o.SessionTimeout, otherClustersGone)
	}
	return text
}

// mayJoinGroup reports whether the connector may join its group. If not, it records the reason and
// blocks until the next check is due. If Kafka does not respond, the connector may join, because
// members keep checking.
func (c *Connector) mayJoinGroup() bool {
	if c.options.Cluster.ID == "" || c.options.Instance == "" {
		return true
	}

	// A restored connector may have a group of its own and still share the dead letter topic with
	// its original, so the original's group is checked too.
	why, err := c.findOtherCluster(c.options.Group)
	if original := c.options.OriginalGroup; why == "" && err == nil && original != "" && original != c.options.Group {
		why, err = c.findOtherCluster(original)
		if why != "" {
			why = fmt.Sprintf("it was restored from a connector that another Nyala cluster still has, in the consumer group %s, and both "+
				"would write to %s: change or remove its `dead_letter_topic`, or stop the other cluster",
				original, c.options.DeadLetterTopic)
		}
	}

	// Once another cluster was seen, only a response from Kafka can show that it is gone, and only
	// after it has had time to restart.
	switch {
	case why != "":
		c.otherClusterSeen = time.Now()
		c.exclude(why)
	case c.otherClusterSeen.IsZero() || (err == nil && time.Since(c.otherClusterSeen) >= otherClustersGone):
		c.otherClusterSeen = time.Time{}
		c.exclude("")
		return true
	case err == nil && len(c.pauseMarks) == 0: // a mark may be due to change
		c.exclude(fmt.Sprintf("another Nyala cluster has just left the consumer group %s: this one joins %s after that",
			c.options.Group, otherClustersGone))
	}

	select {
	case <-time.After(otherClustersPoll):
	case <-c.restart:
	case <-c.ctx.Done():
	}
	return false
}

// findOtherCluster describes the other cluster that has members in a group, or has renewed its pause
// mark since the last check (group_pause.go). It returns "" if there is none.
func (c *Connector) findOtherCluster(name string) (why string, err error) {
	var group *kafka.Group
	if c.watch != nil {
		group, _, err = c.watch.describe(c.ctx, name)
	} else {
		group, err = c.describeGroup(name)
	}
	if err != nil {
		return "", err
	}
	if found := c.options.otherMembers(&group.DescribedGroup); len(found) > 0 {
		return c.options.sharedGroup(found), nil
	}
	holder, marks := c.options.pausedHolder(group)
	if marks == "" || marks == c.pauseMarks[name] {
		return "", nil
	}
	c.pauseMarks[name] = marks
	return fmt.Sprintf("the consumer group %s is held by a paused connector of another Nyala cluster, %s (id %s): give this connector a "+
		"`consumer_group` of its own; if that cluster is gone, this one joins in %s", name, holder.Name, holder.ID, otherClustersGone), nil
}

// NodesInGroup returns the nodes of this cluster that are members of the consumer group, or nil if
// Kafka does not respond.
func (c *Connector) NodesInGroup() (nodes []string) {
	nodes, _ = c.options.Kafka.NodesInGroups(c.ctx, c.options.Cluster.ID, c.options.Group)
	return nodes
}

// describeGroup uses a separate client, because a session's client joins the group immediately.
// Describing a group needs no more permissions than consuming with it.
func (c *Connector) describeGroup(name string) (*kafka.Group, error) {
	client, err := c.options.Kafka.newClient(kgo.WithHooks(brokerHook{c}), kafka.LogTo(c.options.Logger))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.ctx, requestTimeout)
	defer cancel()
	group := kafka.DescribeGroups(ctx, kadm.NewClient(client), name)[name]
	return group, group.Err
}

// exclude records why the connector does not join its group. An empty reason clears it.
func (c *Connector) exclude(why string) {
	c.mu.Lock()
	before := c.mu.excluded
	c.mu.excluded = why
	c.mu.Unlock()
	if why != "" && why != before {
		c.options.Logger.Error("group not joined", "group", c.options.Group, "reason", why)
	}
}

// Excluded returns why the connector does not join its consumer group, or "" if it does.
func (c *Connector) Excluded() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.excluded
}

// checkOtherClusters is called with each description of the group. It warns about other clusters in
// it, and ends the session if one of them is older than this one.
func (s *session) checkOtherClusters(group *kadm.DescribedGroup) {
	if s.options.Cluster.ID == "" || s.options.Instance == "" {
		return
	}
	about := subject{what: "another cluster in the consumer group"}
	found := s.options.otherMembers(group)
	switch {
	case len(found) == 0:
		s.connector.notice(about, "")
	case slices.ContainsFunc(found, func(o otherMember) bool { return o.cluster.before(s.options.Cluster) }):
		s.fail(fmt.Errorf("ingest: %s", s.options.sharedGroup(found)))
	default:
		s.connector.notice(about, s.options.sharedGroup(found))
	}
}
