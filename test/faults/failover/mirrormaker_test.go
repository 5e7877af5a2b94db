//go:build external

package failover

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/internal/wait"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

//go:embed pom.xml
var pom []byte

const partitions = 3

// TestFailoverAndFailbackWithMirrorMaker kills each of two Kafka clusters in turn, while a producer
// never stops. The node stops a little earlier than its Kafka, so that the mirror has all it has stored.
func TestFailoverAndFailbackWithMirrorMaker(t *testing.T) {
	primary, standby := startBroker(t, kafka.Options{}), startBroker(t, kafka.Options{})
	for _, b := range []*kafka.Broker{primary, standby} {
		if err := kafka.CreateTopic(t.Context(), b.Addr(), topic, partitions); err != nil {
			t.Fatal(err)
		}
	}
	s := startSite(t, primary.Addr())
	p := s.startProducer(primary)
	s.Await(s, "stored records", func() error { return rig.Expect(len(s.numbers("events", "id")) > 1000, "too few") })

	// Without its first records, the topic has other offsets than its copy.
	const firstKept = 100
	expire := func() error {
		return kafka.DeleteRecords(t.Context(), primary.Addr(), topic, map[int32]int64{0: firstKept})
	}
	rig.Check(s, expire())
	expired := s.idsStoredBelow(firstKept)

	s.failOver(p, "primary", primary, standby)
	s.compareAtPause(expired)

	// A broker saves the starts of its logs only once a minute, so the kill may have brought those records back.
	rig.Check(s, primary.Restart(t.Context()))
	s.Await(s, "the deletion of the first records", expire)

	s.failOver(p, "standby", standby, primary)
	s.compareAtPause(expired)
	if status := s.AwaitHealthy(t); strings.Contains(fmt.Sprint(status.Warnings), "lost") {
		t.Errorf("got the notes %q", status.Warnings)
	}
}

// idsStoredBelow returns the ids that the table has of partition 0 below an offset.
func (s *site) idsStoredBelow(next int64) (ids []int64) {
	for _, row := range s.numbers("events", "part,position,id") {
		if row[0] == 0 && row[1] < next {
			ids = append(ids, row[2])
		}
	}
	if int64(len(ids)) != next {
		s.Fatalf("got %d rows below offset %d", len(ids), next)
	}
	return ids
}

// failOver mirrors a cluster, kills it, and follows the status's advice beside the other one.
func (s *site) failOver(p *producer, alias string, from, to *kafka.Broker) {
	maker := s.startMirrorMaker(alias, from, to)
	defer maker.Kill()
	s.Await(s, "the mirror", func() error { return rig.Expect(s.records(to, alias+"."+topic) > 0, "it is empty") })
	rig.Check(s, s.Nodes[0].Stop())
	enough := s.records(from, topic) + 300*partitions
	s.Await(s, "the mirror", func() error {
		return rig.Expect(s.records(to, alias+"."+topic) >= enough, "it has not passed the node")
	})
	rig.Check(s, from.Kill())
	p.switchTo(s, to)
	maker.Kill()
	s.startBeside(to.Addr())
	s.followAdvice("other_kafka")
}

// compareAtPause lets the connectors pass the ends of the mirrored topics, pauses them, and compares each
// table with Kafka's records below its checkpoints. Kafka no longer has the expired ones.
func (s *site) compareAtPause(expired []int64) {
	s.AwaitStatus(s, "reading the producer's new records", func(status api.Status) bool {
		behind := len(connectors) * 2 * partitions
		for _, c := range status.Connectors {
			for _, p := range c.Partitions {
				if p.Checkpoint > 0 && (p.Checkpoint == p.End || p.Topic == topic && p.LagRecords < 1000) {
					behind--
				}
			}
		}
		return status.Healthy && behind == 0
	})
	for _, name := range connectors {
		var at api.Checkpoints
		rig.Check(s, json.Unmarshal([]byte(s.Nyala(s, "connector", "pause", name, "--json")), &at))
		ids := append([]int64(nil), expired...)
		for _, p := range at.Partitions {
			if p.Topic != "" {
				ids = append(ids, s.idsBelow(p.Topic, p.Partition, p.Offset)...)
			}
		}
		if why := s.difference(name, ids); why != "" {
			s.Fatal(why)
		}
		s.Logf("table %s has the %d records", name, len(ids))
		s.Nyala(s, "connector", "resume", name)
	}
}

// records counts the records of a topic, which may not exist yet.
func (s *site) records(b *kafka.Broker, topic string) (n int64) {
	client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	rig.Check(s, err)
	defer client.Close()
	starts, _ := kadm.NewClient(client).ListStartOffsets(s.Context(), topic)
	ends, _ := kadm.NewClient(client).ListEndOffsets(s.Context(), topic)
	ends.Each(func(end kadm.ListedOffset) {
		if end.Err == nil {
			n += end.Offset - starts[topic][end.Partition].Offset
		}
	})
	return n
}

// startMirrorMaker copies the topic with MirrorMaker's default names. It translates no commits.
func (s *site) startMirrorMaker(alias string, from, to *kafka.Broker) *rig.Server {
	libs, err := kafka.FetchProject(s.Context(), "", fmt.Sprintf("mirrormaker-%.6x", sha256.Sum256(pom)), pom)
	rig.Check(s, err)
	lines := []string{
		"clusters=" + alias + ",target", alias + ".bootstrap.servers=" + from.Addr(), "target.bootstrap.servers=" + to.Addr(),
		alias + "->target.enabled=true", "topics=" + topic, "emit.heartbeats.enabled=false", "emit.checkpoints.enabled=false",
		"sync.topic.acls.enabled=false", "plugin.discovery=service_load", "offset.storage.partitions=1", "status.storage.partitions=1",
	}
	for _, of := range []string{"", "checkpoints.topic.", "offset-syncs.topic.", "offset.storage.", "status.storage.", "config.storage."} {
		lines = append(lines, of+"replication.factor=1")
	}
	file := filepath.Join(s.Dir, alias+".properties")
	rig.Check(s, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o644))
	cmd := exec.Command("java", "-Xmx384m", rig.QuickJava, "-XX:+UseSerialGC", "-cp", filepath.Join(libs, "*"),
		"org.apache.kafka.connect.mirror.MirrorMaker", file, "--clusters", "target")
	return rig.StartServer(s, "MirrorMaker", cmd)
}

// producer sends about 600 records a second to one cluster at a time. What it has sent to a cluster that
// is killed may be lost.
type producer struct{ client atomic.Pointer[kgo.Client] }

func (s *site) startProducer(to *kafka.Broker) *producer {
	p, done := &producer{}, make(chan struct{})
	p.switchTo(s, to)
	go func() {
		defer close(done)
		for id := int64(0); wait.Sleep(s.Context(), 50*time.Millisecond); {
			for range 30 {
				p.client.Load().TryProduce(context.Background(), click(id), nil)
				id++
			}
		}
		p.client.Load().Close()
	}()
	s.Cleanup(func() { <-done })
	return p
}

func (p *producer) switchTo(s *site, to *kafka.Broker) {
	client, err := kgo.NewClient(kgo.SeedBrokers(to.Addr()), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	rig.Check(s, err)
	if old := p.client.Swap(client); old != nil {
		old.Close()
	}
}
