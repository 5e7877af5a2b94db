//go:build external

package debezium

// How many records Kafka's topics have.

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
)

// recordCounts counts the records of each topic. A partition without a leader yet has none.
func recordCounts(t *testing.T, broker string) map[string]int64 {
	t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(broker))
	rig.Check(t, err)
	defer client.Close()
	ends, err := kadm.NewClient(client).ListEndOffsets(t.Context())
	if err != nil {
		t.Logf("ends of topics: %v", err)
	}
	counts := map[string]int64{}
	ends.Each(func(end kadm.ListedOffset) { counts[end.Topic] += max(end.Offset, 0) })
	return counts
}

func hasRecords(t *testing.T, broker, topic string, want int64) error {
	if got := recordCounts(t, broker)[topic]; got < want {
		return fmt.Errorf("topic %s has %d records, want %d", topic, got, want)
	}
	return nil
}
