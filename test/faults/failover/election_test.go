//go:build external

package failover

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

// replicated is a site whose topic has one partition on the brokers 2 and 3. Broker 1 is the controller
// and the group's coordinator.
type replicated struct {
	*site
	replicas map[int32]*kafka.Broker
	client   *kgo.Client
	sent     []int64
}

// TestUncleanElection lets a follower that lacks stored records become the leader: once while the node
// runs, and once while it is down. Between the two, clean elections must not stop anything.
func TestUncleanElection(t *testing.T) {
	r := startReplicated(t)
	r.send(60)
	r.awaitRecords(r.sent)
	for _, nodeIsDown := range []bool{false, true} {
		leader := r.partition().Leader
		follower := 5 - leader
		rig.Check(r, r.replicas[follower].Stop())
		r.awaitPartition(leader, 1)
		r.send(40)
		r.awaitRecords(r.sent)
		if nodeIsDown {
			r.Nodes[0].Kill()
		}
		rig.Check(r, r.replicas[leader].Kill())
		rig.Check(r, r.replicas[follower].Restart(t.Context()))
		r.awaitPartition(follower, 1)
		r.send(50)
		if nodeIsDown {
			rig.Check(r, r.Nodes[0].Start())
		}
		r.followAdvice("log_diverged")
		r.awaitRecords(r.sent)

		rig.Check(r, r.replicas[leader].Restart(t.Context()))
		r.awaitPartition(follower, 2)
		if !nodeIsDown {
			rig.Check(r, r.replicas[follower].Stop())
			r.awaitPartition(leader, 1)
			r.send(10)
			rig.Check(r, r.replicas[follower].Restart(t.Context()))
			r.awaitPartition(leader, 2)
			r.awaitRecords(r.sent)
		}
	}
}

func startReplicated(t *testing.T) *replicated {
	ports := rig.FreePorts(t, 4)
	options := func(id int) kafka.Options {
		return kafka.Options{Port: ports[id], ClusterID: "dW5jbGVhbi1lbGVjdGlvbg", Settings: map[string]string{
			"node.id": fmt.Sprint(id), "process.roles": "broker", "listeners": fmt.Sprintf("PLAINTEXT://127.0.0.1:%d", ports[id]),
			"controller.quorum.voters":       fmt.Sprintf("1@127.0.0.1:%d", ports[0]),
			"unclean.leader.election.enable": "true", "unclean.leader.election.interval.ms": "1000",
			"auto.leader.rebalance.enable": "false", "broker.session.timeout.ms": "9000",
		}}
	}
	first := options(1)
	first.Settings["process.roles"] = "broker,controller"
	first.Settings["listeners"] += fmt.Sprintf(",CONTROLLER://127.0.0.1:%d", ports[0])
	controller := startBroker(t, first)
	client := rig.KafkaClient(t, controller.Addr())
	if _, err := kadm.NewClient(client).FetchOffsets(t.Context(), "any"); err != nil { // creates the groups' topic on this broker
		t.Log(err)
	}
	r := &replicated{client: client, replicas: map[int32]*kafka.Broker{2: startBroker(t, options(2)), 3: startBroker(t, options(3))}}
	req, create := kmsg.NewPtrCreateTopicsRequest(), kmsg.NewCreateTopicsRequestTopic()
	create.Topic, create.NumPartitions, create.ReplicationFactor = topic, -1, -1
	create.ReplicaAssignment = []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{2, 3}}}
	req.Topics = append(req.Topics, create)
	if resp, err := req.RequestWith(t.Context(), client); err != nil || resp.Topics[0].ErrorCode != 0 {
		t.Fatalf("create the topic: %+v, %v", resp, err)
	}
	r.site = startSite(t, controller.Addr())
	return r
}

// partition describes the partition, as the controller's broker knows it.
func (r *replicated) partition() kmsg.MetadataResponseTopicPartition {
	ctx, cancel := context.WithTimeout(r.Context(), 10*time.Second)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: new(topic)}}
	resp, err := req.RequestWith(ctx, r.client.SeedBrokers()[0])
	if err != nil || len(resp.Topics[0].Partitions) == 0 {
		return kmsg.MetadataResponseTopicPartition{}
	}
	return resp.Topics[0].Partitions[0]
}

func (r *replicated) awaitPartition(leader int32, inSync int) {
	r.Helper()
	r.Await(r, fmt.Sprintf("broker %d to lead %d replicas in sync", leader, inSync), func() error {
		p := r.partition()
		return rig.Expect(p.Leader == leader && len(p.ISR) == inSync && slices.Contains(p.ISR, leader), "got %+v", p)
	})
}

// send produces new records. Each call has its own producer, whose sequence no broker has lost.
func (r *replicated) send(n int) {
	client, err := kgo.NewClient(kgo.SeedBrokers(r.brokers))
	rig.Check(r, err)
	defer client.Close()
	var records []*kgo.Record
	for range n {
		id := int64(len(r.sent))
		records, r.sent = append(records, click(id)), append(r.sent, id)
	}
	rig.Check(r, client.ProduceSync(r.Context(), records...).FirstErr())
}
