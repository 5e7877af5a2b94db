//go:build external && linux

package network

import (
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
)

// brokerLostAndHung first cuts one node off from a broker that it reads, but not from its group's
// coordinator. Then another broker hangs for everyone. Neither is the controller.
func brokerLostAndHung(c *cluster) {
	coordinator := c.admin.FindGroupCoordinators(c.t.Context(), c.name)[c.name]
	rig.Check(c.t, coordinator.Err)
	lost, hung := int32(1), int32(2)
	if coordinator.NodeID == lost {
		lost, hung = hung, lost
	}
	n, port := c.readerOf(lost), c.brokers.ports[lost]
	c.net.add(hubPort(n, port))
	c.observe(55*sec, readyServe(30*sec), ingests, names(n1, n.String(), onHub(port)))
	c.repair()

	c.brokers.processes[hung].Freeze()
	c.repairs = append(c.repairs, c.brokers.processes[hung].Thaw)
	c.observe(25*sec, serve(0), omits("kafka.sasl"))
	c.observe(30*sec, serve(0), omits("kafka.sasl"), ingests)
}

// readerOf returns a node that reads a partition from a broker.
func (c *cluster) readerOf(broker int32) id {
	topics, err := c.admin.ListTopics(c.t.Context(), c.name)
	rig.Check(c.t, err)
	for _, k := range c.status(n1).Connectors {
		for _, p := range k.Partitions {
			if p.Node != "" && topics[c.name].Partitions[p.Partition].Leader == broker {
				return parseID(p.Node)
			}
		}
	}
	c.t.Fatalf("no node reads from broker %d", broker)
	return 0
}

// exerciseKafka uses what differs between Kafka's versions: transactions, and a member of the group
// that crashes, leaves and joins.
func exerciseKafka(c *cluster) {
	const aborted, committed = -1000, -1001
	producer := c.brokers.client(c.t, kgo.TransactionalID(c.name))
	for _, key := range []int{aborted, committed} {
		rig.Check(c.t, producer.BeginTransaction())
		rig.Check(c.t, producer.ProduceSync(c.t.Context(), c.load.record(key, 1)).FirstErr())
		rig.Check(c.t, producer.EndTransaction(c.t.Context(), key == committed))
	}
	c.load.expectEvent(committed, 1)
	c.kill(n2)
	c.repair()
	c.command(n1, "connector", "pause", "feed")
	c.observe(lagNoticedAfter+2*sec, serve(0))
	c.command(n1, "connector", "resume", "feed")
}

// commits requires that the group has an offset for each partition.
func commits(w *window) error {
	offsets, err := w.admin.FetchOffsets(w.t.Context(), w.name)
	if err != nil {
		return err
	}
	for p := range int32(partitions) {
		if o, _ := offsets.Lookup(w.name, p); o.At <= 0 {
			return fmt.Errorf("partition %d has no commit", p)
		}
	}
	return nil
}
