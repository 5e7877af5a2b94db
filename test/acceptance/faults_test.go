//go:build external

package acceptance

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

const (
	frozenFor  = 20 * time.Second // twice the group's session timeout
	strangers  = 10
	crashes    = 6
	strangerIn = 2 * time.Second
)

func calm(*trial) {}

// killOne kills and restarts a node while events are produced.
func killOne(r *trial) {
	p := r.cluster.Nodes[r.rng.IntN(len(r.cluster.Nodes))]
	r.pause(time.Second)
	resumed := r.watchResume(p.ID)
	p.Kill()
	resumed()
	r.logf("%s is killed", p.ID)
	r.pause(2 * time.Second)
	rig.Check(r, p.Start())
}

func killAll(r *trial) {
	r.pause(time.Second)
	resumed := r.watchResume("")
	for _, p := range r.cluster.Nodes {
		p.Kill()
	}
	resumed()
	r.logf("all nodes are killed")
	r.cluster.Start(r, r.cluster.Nodes...)
}

// crashLoop repeatedly kills a node during its startup.
func crashLoop(r *trial) {
	p := r.cluster.Nodes[r.rng.IntN(len(r.cluster.Nodes))]
	r.logf("%s is killed %d times", p.ID, crashes)
	for range crashes {
		p.Kill()
		rig.Check(r, p.Start())
		r.pause(2 * time.Second)
	}
}

// wipe kills a node, deletes its data, and waits until the others have re-replicated it.
func wipe(r *trial) {
	r.cluster.AwaitHealthy(r)
	p := r.cluster.Nodes[r.rng.IntN(len(r.cluster.Nodes))]
	p.Kill()
	rig.Check(r, os.RemoveAll(p.Data))
	r.logf("%s is killed, and its data are gone", p.ID)
	rig.Check(r, p.Start())
	r.cluster.AwaitHealthy(r)
	r.logf("%s has its replicas again", p.ID)
}

// freezeAll pauses every node, like a suspended machine. They all resume as zombies.
func freezeAll(r *trial) {
	r.cluster.AwaitHealthy(r)
	r.pause(time.Second)
	for _, p := range r.cluster.Nodes {
		p.Freeze()
	}
	r.logf("all nodes are stopped")
	time.Sleep(frozenFor)
	for _, p := range r.cluster.Nodes {
		p.Thaw()
	}
	r.logf("all nodes are woken")
}

// freezeBroker pauses the broker until all connections to it have timed out.
func freezeBroker(r *trial) {
	r.pause(time.Second)
	r.broker.Freeze()
	r.logf("the broker is stopped")
	time.Sleep(frozenFor)
	r.broker.Thaw()
	r.logf("the broker is woken")
}

// freezeLeader pauses the node that leads the most tablets, and resumes it long after others have
// taken over.
func freezeLeader(r *trial) {
	s := r.cluster.AwaitHealthy(r)
	r.freeze("most tablets", func(p *rig.Node) (n int) {
		for _, node := range s.Nodes {
			if node.ID == p.ID {
				n = node.Leaders
			}
		}
		return n
	})
}

// freezeOwner pauses the node that consumes the most partitions, and resumes it as a zombie after
// others have advanced them.
func freezeOwner(r *trial) {
	s := r.cluster.AwaitStatus(r, "reading all partitions", func(s api.Status) bool { return s.Healthy && r.reads(s) })
	r.freeze("most partitions", func(p *rig.Node) (n int) {
		for _, k := range sources(s) {
			if k.Node == p.ID {
				n++
			}
		}
		return n
	})
}

func (r *trial) freeze(what string, of func(*rig.Node) int) {
	frozen := r.cluster.Nodes[0]
	for _, p := range r.cluster.Nodes {
		if of(p) > of(frozen) {
			frozen = p
		}
	}
	r.logf("%s, which has %s (%d), is stopped", frozen.ID, what, of(frozen))
	frozen.Freeze()
	defer frozen.Thaw()
	woken := time.Now().Add(frozenFor)
	r.cluster.AwaitStatus(r, "taken over", func(s api.Status) bool {
		others := r.reads(s)
		for _, p := range sources(s) {
			others = others && p.Node != frozen.ID
		}
		for _, t := range s.Tablets {
			others = others && t.Leader != "" && t.Leader != frozen.ID
		}
		return others
	})
	r.logf("others have taken over all that %s had", frozen.ID)
	time.Sleep(time.Until(woken))
	r.logf("%s is woken", frozen.ID)
}

// churn has foreign consumers join and leave the consumer group in turn.
func churn(r *trial) {
	held, before := 0, r.checkpointed()
	for range strangers {
		n, err := r.stranger()
		rig.Check(r, err)
		if n > 0 {
			held++
		}
	}
	r.logf("%d strangers were in the group for %s each; %d were given partitions; checkpoints rose by %d meanwhile",
		strangers, strangerIn, held, r.checkpointed()-before)
}

// checkpointed returns the sum of the checkpoints of the group that foreign consumers join.
func (r *trial) checkpointed() (sum int64) {
	at, err := r.cluster.Any().Offsets(r.ctx)
	if err != nil {
		r.logf("offsets are not known: %v", err)
	}
	for _, o := range at {
		if o.Connector == "app-events" {
			sum += o.Checkpoint
		}
	}
	return sum
}

// stranger is a foreign group member that discards the records it receives and commits nothing.
func (r *trial) stranger() (given int, err error) {
	partitions := map[int32]bool{}
	client, err := kgo.NewClient(
		kgo.SeedBrokers(r.broker.Addr()),
		kgo.ConsumerGroup("nyala-app-events"),
		kgo.ConsumeTopics(topic),
		kgo.Balancers(kgo.CooperativeStickyBalancer()),
		kgo.DisableAutoCommit(),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, fresh map[string][]int32) {
			for _, p := range fresh[topic] {
				partitions[p] = true
			}
		}),
	)
	if err != nil {
		return 0, fmt.Errorf("acceptance: stranger: %w", err)
	}
	ctx, cancel := context.WithTimeout(r.ctx, strangerIn)
	defer cancel()
	for ctx.Err() == nil {
		client.PollFetches(ctx)
	}
	client.LeaveGroup()
	client.Close() // waits for the callbacks
	return len(partitions), nil
}

// killBroker kills the broker, and restarts it on the data that it had written.
func killBroker(r *trial) {
	r.pause(time.Second)
	r.producer.BrokerEnds()
	rig.Check(r, r.broker.Kill())
	r.logf("the broker is killed")
	r.pause(3 * time.Second)
	rig.Check(r, r.broker.Restart(r.ctx))
	r.logf("the broker is back")
}

// stopBroker restarts the broker as an operator would.
func stopBroker(r *trial) {
	r.pause(time.Second)
	r.producer.BrokerEnds()
	rig.Check(r, r.broker.Stop())
	rig.Check(r, r.broker.Restart(r.ctx))
	r.logf("the broker was stopped and is back")
}

// grow adds partitions to the topic.
func grow(partitions int32) func(*trial) {
	return func(r *trial) {
		rig.Check(r, kafka.GrowTopic(r.ctx, r.broker.Addr(), topic, partitions))
		rig.Check(r, r.producer.Grow(partitions))
		r.partitions = partitions
	}
}

// lose kills all nodes, and deletes unread records from about half of the partitions, as retention
// would.
func lose(r *trial) {
	for _, p := range r.cluster.Nodes {
		p.Kill()
	}
	r.loseUnread()
	r.cluster.Start(r, r.cluster.Nodes...)
}

// loseUnread produces while all nodes are down, and then truncates every other partition partway
// into those records.
func (r *trial) loseUnread() {
	before := make([]int, r.partitions)
	for p := range before {
		before[p] = len(r.producer.Committed().Partition(int32(p)))
	}
	rig.Check(r, r.producer.Produce(r.ctx, 1000*int(r.partitions), 1000, abortEach))
	below := map[int32]int64{}
	for p := range r.partitions {
		if p%2 == 1 {
			continue
		}
		records := r.producer.Committed().Partition(p)
		below[p] = records[before[p]+r.rng.IntN(len(records)-before[p])].Offset + int64(r.rng.IntN(2))
		r.deleted[p] = below[p]
	}
	rig.Check(r, kafka.DeleteRecords(r.ctx, r.broker.Addr(), topic, below))
	r.logf("no node runs, and records are deleted below these offsets: %v", below)
}

// recreate deletes and recreates the topic after all of it was read, sometimes while all nodes are
// down. Running nodes report this, and continue with the new topic once their instructions are
// followed.
func recreate(partitions int32) func(*trial) {
	return func(r *trial) {
		r.awaitAndCompare()
		away := r.rng.IntN(2) == 0
		if away {
			for _, p := range r.cluster.Nodes {
				rig.Check(r, p.Stop())
			}
		}
		rig.Check(r, kafka.DeleteTopic(r.ctx, r.broker.Addr(), topic))
		rig.Check(r, kafka.CreateTopic(r.ctx, r.broker.Addr(), topic, partitions))
		old, err := r.producer.Renew(partitions)
		rig.Check(r, err)
		r.incarnations, r.partitions, r.deleted = append(r.incarnations, old), partitions, map[int32]int64{}
		r.logf("the topic is deleted and recreated")
		rig.Check(r, r.producer.Produce(r.ctx, 1000, 1000, 0))
		if !away {
			r.awaitRecreated()
		}
		for _, p := range r.cluster.Nodes {
			rig.Check(r, p.Stop())
			rig.Check(r, p.Start())
		}
		s := r.cluster.AwaitStatus(r, "reading the new topic", func(s api.Status) bool {
			return s.Healthy && r.reads(s) && !slices.Contains(r.topicIDs, sources(s)[0].TopicID)
		})
		r.topicIDs = append(r.topicIDs, sources(s)[0].TopicID)
	}
}

// awaitRecreated waits until the status reports for all partitions that the topic was recreated,
// and what to do.
func (r *trial) awaitRecreated() {
	s := r.cluster.AwaitStatus(r, "saying that the topic is another one", func(s api.Status) bool {
		for _, p := range sources(s) {
			if p.State != "topic_recreated" || !strings.Contains(p.Reason, "restart this node") {
				return false
			}
		}
		return len(sources(s)) > 0 && !s.Healthy
	})
	r.logf("status says: %v", s.Reasons)
}
