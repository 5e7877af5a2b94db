package kafka

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/offsets"
)

// broker is a Kafka cluster inside a synctest bubble. Its topic app has one partition.
type broker struct {
	*kfake.Cluster
	connection Connection // without a login
}

func newBroker(t *testing.T, opts ...kfake.Opt) broker {
	network := &kfake.VirtualNetwork{}
	opts = append(opts, kfake.NumBrokers(1), kfake.Ports(9092), kfake.ListenFn(network.Listen), kfake.SeedTopics(1, "app"))
	cluster, err := kfake.NewCluster(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	return broker{cluster, Connection{Brokers: cluster.ListenAddrs(), ClientID: "test", Dial: network.DialContext}}
}

func connect(t *testing.T, c Connection) *kgo.Client {
	client, err := c.New()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return client
}

// fill produces one batch with the offsets 0 to 9, whose timestamps are 1000 ms plus the offset.
func fill(t *testing.T, client *kgo.Client) Log {
	var records []*kgo.Record
	for i := range int64(10) {
		records = append(records, &kgo.Record{Topic: "app", Value: []byte("v"), Timestamp: time.UnixMilli(1000 + i)})
	}
	if err := client.ProduceSync(t.Context(), records...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	ids, _, err := TopicIDs(t.Context(), client, "app")
	if err != nil {
		t.Fatal(err)
	}
	return Log{Source: offsets.Source{Topic: ids["app"]}, Topic: "app", Range: offsets.Range{Next: 10}}
}

func TestReadReturnsOnlyItsRange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := connect(t, newBroker(t).connection)
		log := fill(t, client)
		log.Range = offsets.Range{First: 3, Next: 6}
		var got []int64
		err := NewReader(client).Read(t.Context(), log, func(records []*kgo.Record) bool {
			for _, r := range records {
				got = append(got, r.Offset)
			}
			return true
		})
		if want := []int64{3, 4, 5}; err != nil || !slices.Equal(got, want) {
			t.Errorf("got the offsets %v, %v, want %v", got, err, want)
		}
	})
}

func TestDeletedRecordsAreOutOfBounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := connect(t, newBroker(t).connection)
		log := fill(t, client)
		if _, err := kadm.NewClient(client).DeleteRecords(t.Context(), kadm.Offsets{"app": {0: {Topic: "app", At: 4}}}); err != nil {
			t.Fatal(err)
		}
		reader := NewReader(client)
		if in, err := reader.Bounds(t.Context(), "app", 0); err != nil || in != (offsets.Range{First: 4, Next: 10}) {
			t.Errorf("got the bounds %v, %v, want 4 to 10", in, err)
		}
		if err := reader.Read(t.Context(), log, func([]*kgo.Record) bool { return true }); !errors.Is(err, kerr.OffsetOutOfRange) {
			t.Errorf("a read from offset 0 got %v, want it to be out of range", err)
		}
	})
}

func TestBatchTimeIsThatOfItsFirstRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client := connect(t, newBroker(t).connection)
		if at, err := NewReader(client).BatchTime(t.Context(), 0, fill(t, client)); err != nil || at.UnixMilli() != 1000 {
			t.Errorf("got %d ms, %v, want 1000", at.UnixMilli(), err)
		}
	})
}
