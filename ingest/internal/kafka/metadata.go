package kafka

// Requests for the ids of the cluster and its topics, which bypass the client's cache.

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/offsets"
)

// ClusterID requests the id of the Kafka cluster. It bypasses the client's cache.
func ClusterID(ctx context.Context, client *kgo.Client) (string, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would mean all topics
	resp, err := req.RequestWith(ctx, client)
	if err != nil {
		return "", fmt.Errorf("ingest: the id of the Kafka cluster: %w", err)
	}
	return ClusterIDOf(resp), nil
}

// ClusterIDOf returns the id of the cluster that sent a response, or "" if its brokers report none.
func ClusterIDOf(resp *kmsg.MetadataResponse) string {
	if resp.ClusterID == nil {
		return ""
	}
	return *resp.ClusterID
}

// TopicIDs requests the current ids of topics, and returns the id of the cluster that has them too.
func TopicIDs(ctx context.Context, client *kgo.Client, topics ...string) (ids map[string]offsets.TopicID, cluster string, _ error) {
	if len(topics) == 0 {
		return nil, "", nil
	}
	resp, err := MetadataRequest(topics).RequestWith(ctx, client)
	if err != nil {
		return nil, "", fmt.Errorf("ingest: topic ids: %w", err)
	}

	ids = map[string]offsets.TopicID{}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return nil, "", fmt.Errorf("ingest: topic %s: %w", *t.Topic, err)
		}
		if t.TopicID == [16]byte{} {
			return nil, "", fmt.Errorf("ingest: topic %s: the broker has no topic ids, want Kafka 2.8 or newer", *t.Topic)
		}
		ids[*t.Topic] = t.TopicID
	}
	for _, topic := range topics {
		if _, ok := ids[topic]; !ok {
			return nil, "", fmt.Errorf("ingest: topic %s: missing from the broker's response", topic)
		}
	}
	return ids, ClusterIDOf(resp), nil
}

// AreDeleted reports whether Kafka confirms that none of some topics exists. A topic's ACLs are often
// deleted with it, and a request by name is then denied. One by id is not, since Kafka 3.1.
func AreDeleted(ctx context.Context, client *kgo.Client, ids ...offsets.TopicID) bool {
	if len(ids) == 0 {
		return false
	}
	req := kmsg.NewPtrMetadataRequest()
	for _, id := range ids {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{TopicID: id})
	}
	resp, err := req.RequestWith(ctx, client)
	if err != nil || len(resp.Topics) == 0 {
		return false
	}
	return !slices.ContainsFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool { return t.ErrorCode != kerr.UnknownTopicID.Code })
}

// MetadataRequest asks for the metadata of topics, or of all topics if there are none.
func MetadataRequest(topics []string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &topic})
	}
	return req
}

// OrMissing returns err or, if it is nil, an error which says that a response lacks what was requested.
func OrMissing(err error) error {
	if err != nil {
		return err
	}
	return fmt.Errorf("missing from the broker's response")
}
