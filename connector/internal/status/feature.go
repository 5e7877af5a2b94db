package status

// What a feature adds to the status, the metrics and the events.

import (
	"cmp"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/api"
)

// Source is a feature's part of the status. Each field is optional, and no function may wait for another
// node.
//
// A status is built in two steps. Each node describes itself with Report. The node that was queried then
// collects those reports, and judges them with Check. So Check must not use its own node's memory: every
// node has to come to the same result.
type Source struct {
	Report func(*api.Local)
	Check  func(*Builder)
	// Work describes, by name, the background work whose outcomes the feature passes to Failures, for
	// example through job.Spec.Work. The names are sent to other nodes as codes, so they never change.
	Work map[string]WorkKind
	// NotReady returns why the node must not serve yet, or "".
	NotReady func() string

	// NodeMetrics emits the gauges that were declared with Describe, from this node's report.
	NodeMetrics func(api.Local, NodeGauge)
	// ClusterMetrics emits the gauges that were declared with DescribeGauge, from the status.
	ClusterMetrics func(api.Status, ClusterGauge)

	// Failing lists what is failing on this node, by the rules of Local.ActiveFailures.
	Failing func() []string
	// Events lists what has happened recently. It may repeat the events of an earlier call.
	Events func() []api.Event
}

// NodeGauge emits one series of a node's metric.
type NodeGauge func(metric *prometheus.Desc, value float64, labels ...string)

// ClusterGauge emits one series of a metric of the cluster.
type ClusterGauge func(metric string, value float64, labels ...string)

// Sources are those of all features of a node.
type Sources []Source

// Events lists the recent events of all features.
func (all Sources) Events() (events []api.Event) {
	for _, s := range all {
		if s.Events != nil {
			events = append(events, s.Events()...)
		}
	}
	return events
}

func (all Sources) report(out *api.Local) {
	for _, s := range all {
		if s.Report != nil {
			s.Report(out)
		}
	}
}

func (all Sources) check(b *Builder) {
	for _, s := range all {
		if s.Check != nil {
			s.Check(b)
		}
	}
}

func (all Sources) notReady() (reason string) {
	for _, s := range all {
		if s.NotReady != nil {
			reason = cmp.Or(reason, s.NotReady())
		}
	}
	return reason
}

func (all Sources) nodeMetrics(report api.Local, gauge NodeGauge) {
	for _, s := range all {
		if s.NodeMetrics != nil {
			s.NodeMetrics(report, gauge)
		}
	}
}

func (all Sources) clusterMetrics(status api.Status, gauge ClusterGauge) {
	for _, s := range all {
		if s.ClusterMetrics != nil {
			s.ClusterMetrics(status, gauge)
		}
	}
}

func (all Sources) failing() (texts []string) {
	for _, s := range all {
		if s.Failing != nil {
			texts = append(texts, s.Failing()...)
		}
	}
	return texts
}
