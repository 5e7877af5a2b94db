package trial

// The newest records of a connector's topics.

import (
	"context"
	"time"

	"nyala/configs"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/registry"
)

// TopicsMax is the number of topics that are sampled for one connector. A plan is computed within a
// request, so it reads little.
const TopicsMax = 8

const (
	sampleRecords = 1000 // per topic
	sampleTimeout = 10 * time.Second
)

// Kafkas returns how this node connects to a Kafka cluster. The default one has the name "".
type Kafkas func(name string) (ingest.Kafka, error)

// Sampler returns the newest records of a topic, and the registry of their schemas. The error is
// ingest.ErrNoTopic if the topic does not exist.
type Sampler func(ctx context.Context, topic string) ([]decode.Record, *registry.Client, error)

// SamplerOf returns a Sampler that reads from a connector's own Kafka cluster.
func (all Kafkas) SamplerOf(k configs.Connector) Sampler {
	return func(ctx context.Context, topic string) ([]decode.Record, *registry.Client, error) {
		kafka, err := all(k.Kafka)
		if err != nil {
			return nil, nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
		defer cancel()
		s, err := ingest.TakeSample(ctx, kafka, topic, sampleRecords)
		if err != nil {
			return nil, nil, err
		}
		return s.Records, kafka.Registry, nil
	}
}
