package clustertest

import "github.com/twmb/franz-go/pkg/kmsg"

// ShortenRebalances works around a difference in kfake. A test needs it if it may kill a node that is
// joining its consumer group.
//
// Unlike Kafka, kfake restarts the rebalance timer at each join. Members that time out and rejoin in
// turn can then postpone a rebalance indefinitely, unless the timer is shorter than their intervals.
func (c *Cluster) ShortenRebalances() {
	c.Broker.ControlKey(kmsg.JoinGroup.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.Broker.KeepControl()
		r.(*kmsg.JoinGroupRequest).RebalanceTimeoutMillis = 5000
		return nil, nil, false
	})
}
