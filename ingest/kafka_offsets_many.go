package ingest

// The offsets of the topics of many connectors, listed with a few requests.

import (
	"context"

	"nyala/ingest/internal/kafka"
	"nyala/internal/topicpattern"
)

// Subscription selects a connector's topics.
type Subscription struct {
	Topics      []string
	TopicsRegex topicpattern.Pattern
	// Known are the topics that it has read. Without them, one that the user may no longer describe
	// would seem not to exist.
	Known []string
	// Kafka is the id of the cluster that they are in, or empty. Another cluster says nothing about them.
	Kafka string
}

// ListLogs lists the partitions of each subscription, by connector. A topic that does not exist has
// none. A connector is missing from the result if Kafka did not describe all of its partitions, or
// is another cluster.
func (k Kafka) ListLogs(ctx context.Context, connectors map[string]Subscription) (map[string][]Log, error) {
	lister, err := k.NewLister(ctx)
	if err != nil {
		return nil, err
	}
	defer lister.Close()
	listing, err := lister.Ends(ctx, connectors)
	if err != nil {
		return nil, err
	}
	lister.setOffsets(ctx, listing, kafka.TimeOfStart, func(p *Log, first int64) { p.First = min(first, p.Next) })

	out := map[string][]Log{}
	for connector, listed := range listing.Connectors {
		wanted := connectors[connector].Kafka
		if listed.Err == nil && (wanted == "" || wanted == listing.Kafka) {
			out[connector] = listed.Logs
		}
	}
	return out, nil
}
