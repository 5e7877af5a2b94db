package ingest

// The topics of a survey: those that exist, and those that are missing or that the user may not read.
//
// Kafka leaves a topic out of a listing if the user may not describe it, as if it had been deleted.
// So a survey also requests by name each topic that the catalog knows.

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
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/ingest/internal/kafka"
	"nyala/offsets"
)

// The reasons of an AbsentTopic.
const (
	topicMissing = "Kafka has no topic of this name: create it, or correct the connector's `topics`"
	topicDenied  = "this cluster's Kafka user is not authorized: allow Read and Describe on it"
	// Kafka does not tell a user without rights on a name whether a topic has that name.
	topicDeletedAndHidden = "it was deleted, and this cluster's Kafka user cannot see whether it exists again: remove it from the " +
		"connector's `topics`, or create it and allow Read and Describe on it"
	patternUnmatched = "no topic visible to this cluster's Kafka user matches this `topics_regex`: correct it, or create a topic"
)

// expectedTopics returns the topics that the connector names, or those that its pattern still matches
// and that are not recorded as deleted.
func (o *Options) expectedTopics() (names []string) {
	if o.TopicsRegex == "" {
		return o.Topics
	}
	matches := o.TopicsRegex.Matcher()
	for _, t := range o.Host.Accounts().Topics() {
		if !t.Deleted && matches(t.Name) {
			names = append(names, t.Name)
		}
	}
	return names
}

// topics lists the connector's existing topics, and records in out those that cannot be read.
func (v *surveyor) topics(ctx context.Context, out *Survey) (kadm.TopicDetails, error) {
	o := v.options
	if o.TopicsRegex == "" {
		return v.describeTopics(ctx, out, o.Topics)
	}
	names, err := v.matching(ctx)
	if err != nil {
		return nil, err
	}
	found, err := v.describeTopics(ctx, out, slices.Concat(names, o.expectedTopics()))
	if err == nil && len(found)+len(out.Absent) == 0 {
		out.Absent = append(out.Absent, AbsentTopic{o.TopicsRegex.String(), patternUnmatched})
	}
	return found, err
}

// matching returns the visible topics that the connector's pattern selects.
func (v *surveyor) matching(ctx context.Context) ([]string, error) {
	if names := v.client.GetConsumeTopics(); len(names) > 0 {
		return names, nil
	}
	all, err := v.admin.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("ingest: topics: %w", err)
	}
	matches := v.options.TopicsRegex.Matcher()
	return slices.DeleteFunc(all.Names(), func(name string) bool { return !matches(name) }), nil
}

// describeTopics returns those of the topics that the user may describe, and records in out those that
// cannot be read. It does not use the admin client, which fails for all topics if one is denied.
func (v *surveyor) describeTopics(ctx context.Context, out *Survey, names []string) (kadm.TopicDetails, error) {
	found := kadm.TopicDetails{}
	if len(names) == 0 {
		return found, nil
	}
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	req := kafka.MetadataRequest(names)
	req.IncludeTopicAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, v.client)
	if err != nil {
		return nil, fmt.Errorf("ingest: topics %s: %w", strings.Join(names, ", "), err)
	}

	out.kafkaID = kafka.ClusterIDOf(resp)
	for _, t := range resp.Topics {
		if t.Topic != nil {
			found[*t.Topic] = topicDetail(&t)
		}
	}
	for _, name := range names {
		t, ok := found[name]
		if !ok {
			return nil, fmt.Errorf("ingest: topic %s: %w", name, kafka.OrMissing(nil))
		}
		v.noteUnreadable(ctx, out, t)
		if t.Err != nil {
			delete(found, name)
		}
	}
	return found, nil
}

func topicDetail(t *kmsg.MetadataResponseTopic) kadm.TopicDetail {
	d := kadm.TopicDetail{Topic: *t.Topic, ID: t.TopicID, Partitions: kadm.PartitionDetails{}, Err: kerr.ErrorForCode(t.ErrorCode),
		AuthorizedOperations: kadm.DecodeACLOperations(t.AuthorizedOperations)}
	for _, p := range t.Partitions {
		d.Partitions[p.Partition] = kadm.PartitionDetail{Topic: d.Topic, Partition: p.Partition, Leader: p.Leader,
			LeaderEpoch: p.LeaderEpoch, Err: kerr.ErrorForCode(p.ErrorCode)}
	}
	return d
}

// noteUnreadable records in out why a topic cannot be read, if it cannot. A deleted topic matters only
// if the connector names it.
func (v *surveyor) noteUnreadable(ctx context.Context, out *Survey, t kadm.TopicDetail) {
	named := v.options.TopicsRegex == ""
	switch {
	case errors.Is(t.Err, kerr.UnknownTopicOrPartition):
		if named {
			out.Absent = append(out.Absent, AbsentTopic{t.Topic, topicMissing})
			out.Missing = append(out.Missing, t.Topic)
		}
	case errors.Is(t.Err, kerr.TopicAuthorizationFailed):
		if deleted := kafka.AreDeleted(ctx, v.client, v.options.idsOf(t.Topic)...); !deleted {
			out.deny(t.Topic)
		} else if named {
			out.Absent = append(out.Absent, AbsentTopic{t.Topic, topicDeletedAndHidden})
		}
	case t.Err != nil:
		out.Absent = append(out.Absent, AbsentTopic{t.Topic, "Kafka reports: " + t.Err.Error()})
	case lacksRead(t.AuthorizedOperations):
		out.deny(t.Topic)
	}
}

// lacksRead reports whether the rights on a topic or group exclude Read. A broker that has described
// it, and yet does not list the right to do so, does not report rights at all.
func lacksRead(rights []kadm.ACLOperation) bool {
	return slices.Contains(rights, kadm.OpDescribe) && !slices.Contains(rights, kadm.OpRead)
}

// idsOf returns the recorded topics that have had a name.
func (o *Options) idsOf(name string) (ids []offsets.TopicID) {
	for id, t := range o.Host.Accounts().Topics() {
		if t.Name == name {
			ids = append(ids, id)
		}
	}
	return ids
}

func (s *Survey) deny(topic string) {
	if s.Denied == nil {
		s.Denied = map[string]time.Time{}
	}
	s.Absent = append(s.Absent, AbsentTopic{topic, topicDenied})
	s.Denied[topic] = s.At
}

// hidden returns an error if a topic is missing from the listed ones because the user may not
// describe it.
func (s *Survey) hidden(listed kadm.TopicDetails) error {
	for _, name := range slices.Sorted(maps.Keys(s.Denied)) {
		if !listed.Has(name) {
			return fmt.Errorf("ingest: topic %s cannot be read: %s", name, topicDenied)
		}
	}
	return nil
}

// listLeftOut records the topics that Host.Unread reports.
func (v *surveyor) listLeftOut(ctx context.Context, out *Survey) error {
	all, err := v.admin.ListTopics(ctx)
	if err != nil {
		return fmt.Errorf("ingest: topics: %w", err)
	}
	for _, name := range all.Names() {
		if why := v.options.Host.Unread(name); why != "" {
			out.Absent = append(out.Absent, AbsentTopic{name, why})
		}
	}
	return nil
}
