package ingest

// The mark by which a paused connector holds its group.
//
// A paused connector has no members in its group. Another cluster, such as a restored copy, would
// take the group for free, and keep the first one out when it resumes. So the paused connector keeps
// changing a mark in the metadata of one commit. A mark that stops changing is that of a cluster
// that is gone, whose replacement may take the group.

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"nyala/ingest/internal/kafka"
	"nyala/offsets"
)

// pauseMark follows the cluster's name in a commit's metadata, and precedes a number.
const pauseMark = " paused "

// of reports whether a cluster wrote the commit, in any incarnation of its connector.
func (o commitOrigin) of(c Cluster) bool {
	id, _, _ := strings.Cut(o.cluster.ID, ".")
	return id == c.ID
}

// holdGroup changes the pause mark. It leaves alone the commits that a tool or mirror has set. A
// failure is harmless, because the next survey tries again.
func (v *surveyor) holdGroup(ctx context.Context, topics kadm.TopicDetails) {
	o := v.options
	if o.Cluster.ID == "" || !o.Host.CountsIdle() {
		return
	}
	commits, _ := v.admin.FetchOffsets(ctx, o.Group)
	for _, c := range commits.Sorted() {
		source := offsets.Source{Connector: o.Name, Topic: offsets.TopicID(topics[c.Topic].ID), Partition: c.Partition}
		next, _ := o.Host.Checkpoint(source)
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
func (o *Options) pausedHolder(group *kafka.Group) (holder Cluster, marks string) {
	for _, c := range group.Commits.Sorted() {
		if origin := parseCommit(c.Metadata); strings.Contains(c.Metadata, pauseMark) && !origin.of(o.Cluster) {
			holder = origin.cluster
			marks += c.Metadata
		}
	}
	return holder, marks
}
