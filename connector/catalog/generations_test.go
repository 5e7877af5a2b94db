package catalog

import (
	"testing"

	"nyala/internal/generation"
	"nyala/offsets"
	"nyala/store/vfs"
)

// generationsTest is a catalog with the table "events", and its connectors "app" and "other".
type generationsTest struct{ *replica }

func newGenerationsTest(t *testing.T, format int) generationsTest {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{format})
	r.want(Done, CreateTable{events("events", 1, 1)})
	r.want(Done, SetConnector{"app", "events", "a", Running})
	r.want(Done, SetConnector{"other", "events", "a", Running})
	return generationsTest{r}
}

func (r generationsTest) list(connector string, id byte, name string) {
	r.want(Done, ListTopics{Connector: connector, Selectors: []string{name}, Topics: []KnownTopic{{ID: offsets.TopicID{id}, Name: name}}})
}

// start lets a connector read partition 0 of a topic from an offset on.
func (r generationsTest) start(connector string, id byte, name string, next int64) Result {
	r.list(connector, id, name)
	return r.want(Done, CreateCheckpoints{[]Checkpoint{{Position{Topic: offsets.TopicID{id}}.source(connector), next}}})
}

func (r generationsTest) logs() generation.Logs {
	t, _ := r.Snapshot().Table("events")
	return t.Generations
}

func wantGeneration(t testing.TB, logs generation.Logs, id byte, partition int32, offset, inTable, inName int64) {
	t.Helper()
	got, _, ok := logs.At(offsets.TopicID{id}, partition, offset)
	if want := (generation.Numbers{InTable: inTable, InName: inName}); !ok || got != want {
		t.Errorf("topic %d, partition %d, offset %d: got %+v (%t), want %+v", id, partition, offset, got, ok, want)
	}
}

func TestEveryStartOfANewTopicBeginsAGeneration(t *testing.T) {
	r := newGenerationsTest(t, featureGenerations.Format())
	r.start("app", 1, "east", 0)
	if result := r.start("app", 2, "west", 0); result.Generation != r.Snapshot().Generation {
		t.Errorf("the owner awaits view %d, but only view %d numbers its topic", result.Generation, r.Snapshot().Generation)
	}
	r.start("other", 2, "west", 0)
	r.list("app", 3, "east")
	r.want(Done, StartSources{Connector: "app", At: []Position{{Topic: offsets.TopicID{3}}, {Topic: offsets.TopicID{3}, Partition: 1}}})
	r.want(Done, SetDesired{"app", Paused})
	r.want(Done, SettleSettings{"app", 2, nil})
	r.want(Done, Seek{Connector: "app", Version: 2, Force: true,
		To: []Move{{Position{Topic: offsets.TopicID{1}}, "east"}, {Position{Topic: offsets.TopicID{4}}, "west"}}})

	wantGeneration(t, r.logs(), 1, 0, 0, 0, 0)
	wantGeneration(t, r.logs(), 2, 0, 0, 1, 0)
	wantGeneration(t, r.logs(), 3, 1, 0, 2, 1)
	wantGeneration(t, r.logs(), 4, 0, 0, 3, 1)
}

func TestTopicsOfAnOlderFormatAreInGenerationZero(t *testing.T) {
	r := newGenerationsTest(t, featureGenerations.Format()-1)
	r.start("app", 1, "east", 0)
	r.start("other", 2, "west", 0)
	if logs := r.logs(); logs != nil {
		t.Fatalf("a node of the older format would lack %+v", logs)
	}
	r.want(Done, RaiseFormat{featureGenerations.Format()})
	r.start("app", 3, "west", 0)

	wantGeneration(t, r.logs(), 1, 0, 0, 0, 0)
	wantGeneration(t, r.logs(), 2, 0, 0, 0, 0)
	wantGeneration(t, r.logs(), 3, 0, 0, 1, 1)
}

func TestRenewedOffsetsBeginAGeneration(t *testing.T) {
	r := newGenerationsTest(t, featureGenerations.Format())
	r.start("app", 1, "east", 100)
	c := &change{base: r.Snapshot(), checkpoints: r.mu.checkpoints.Clone()}
	renew := func(partition int32, from int64) generation.Logs {
		c.renewOffsets("events", Position{offsets.TopicID{1}, partition, from})
		table, _ := c.view().Table("events")
		return table.Generations
	}

	logs := renew(0, 60)
	wantGeneration(t, logs, 1, 0, 59, 0, 0)
	wantGeneration(t, logs, 1, 0, 60, 1, 1)
	wantGeneration(t, logs, 1, 1, 60, 0, 0)
	wantGeneration(t, renew(1, 10), 1, 1, 10, 1, 1) // partitions cannot collide
	wantGeneration(t, renew(0, 60), 1, 0, 60, 2, 2) // Kafka has lost the same offsets again
	wantGeneration(t, renew(0, 40), 1, 0, 60, 3, 3)

	c.checkpoints.Raise(Position{Topic: offsets.TopicID{1}}.source("other"), 100)
	wantGeneration(t, renew(0, 80), 1, 0, 80, 4, 4)
	wantGeneration(t, renew(0, 80), 1, 0, 80, 4, 4) // the seek of the second connector
	wantGeneration(t, renew(0, 80), 1, 0, 80, 5, 5)
}

func TestConnectorsThatReturnToATopicShareAGeneration(t *testing.T) {
	r := newGenerationsTest(t, featureGenerations.Format())
	original, mirror := offsets.TopicID{1}, offsets.TopicID{2}
	seek := func(connector string, version uint32, to Position, left offsets.TopicID) {
		r.want(Done, SettleSettings{connector, version, nil})
		r.want(Done, Seek{Connector: connector, Version: version, Force: true, To: []Move{{to, "east"}}, Left: []offsets.TopicID{left}})
	}
	for _, connector := range []string{"app", "other"} {
		r.start(connector, 1, "east", 100)
		r.want(Done, SetDesired{connector, Paused})
		seek(connector, 2, Position{Topic: mirror}, original)
	}
	for _, connector := range []string{"app", "other"} {
		seek(connector, 3, Position{Topic: original, Next: 150}, mirror)
		wantGeneration(t, r.logs(), 1, 0, 99, 0, 0)
		wantGeneration(t, r.logs(), 1, 0, 150, 2, 2)
	}
}
