package status

// The metrics of the entire cluster.

import (
	"context"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/api"
)

var (
	descHealthy    = describe("cluster_healthy", "1 if the status is healthy, otherwise 0.")
	descSeverity   = describe("cluster_severity", "0 if the status is ok, 1 if it is degraded, 2 if it is down.")
	descLagUnknown = describe("cluster_connector_lag_unknown", "1 if the connector's lag is unknown, otherwise 0.", "connector")
	descNodeUp     = describe("cluster_node_up", "1 if a node is up, 0 if it is down or starting.", "node")
	descLeaderless = describe("cluster_tablets_without_leader", "Tablets that are awake and have no leader.", "table")
	descTableRows  = describe("cluster_table_rows", "Live rows, counting one replica of each tablet.", "table")
	descTableBytes = describe("cluster_table_bytes", "Bytes on disk and in memory, counting one replica of each tablet.", "table")
	descNoSource   = describe("cluster_table_lost_connector", "1 if the definition has lost all connectors of the table.", "table")
	descState      = describe("cluster_connector_state", "1 for the connector's state, 0 for the others.", "connector", "state")
	descPartitions = describe("cluster_partitions", "Kafka partitions in each state.", "connector", "state")
	descStopped    = describe("cluster_partition_stopped", "1 for a partition that needs an operator. Others have no series.",
		"connector", "topic", "partition", "state")
)

const (
	partitionRecreated = "topic_recreated"
	partitionHeld      = "held" // stands for api.Partition.Held, whatever the state
)

var (
	connectorStates = append(slices.Clone(api.ConnectorStates), api.ConnectorPausing, api.ConnectorStopped)
	stoppedStates   = []string{api.ConnectorFailed, partitionRecreated, partitionHeld}
)

// clusterCollector derives metrics from the status, so that the two cannot disagree. Every node
// reports them. If only the catalog's leader did, they would vanish with the quorum.
//
// It queries the other nodes, so it exists for one request and is not in Metrics.Registry.
type clusterCollector struct {
	ctx     context.Context
	cluster *Cluster
}

// Describe implements prometheus.Collector. The node's collector lists the descriptions.
func (clusterCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c clusterCollector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	s := c.cluster.status(c.ctx, true)
	gauge(descHealthy, oneIf(s.Healthy))
	gauge(descSeverity, float64(slices.Index(api.Severities, s.Severity)))
	for _, n := range s.Nodes {
		gauge(descNodeUp, oneIf(n.State == api.StateUp), n.ID)
	}
	leaderless := map[string]float64{}
	for _, t := range s.Tablets {
		leaderless[t.Table] += oneIf(t.Leader == "" && !t.Asleep)
	}
	for table, count := range leaderless {
		gauge(descLeaderless, count, table)
	}
	for _, t := range s.Tables {
		if !t.SizeUnknown {
			gauge(descTableRows, float64(t.Rows), t.Name)
			gauge(descTableBytes, float64(t.Bytes), t.Name)
		}
		gauge(descNoSource, oneIf(t.LostConnector), t.Name)
	}
	for _, k := range s.Connectors {
		for _, state := range connectorStates {
			gauge(descState, oneIf(state == k.State), k.Name, state)
		}
		gauge(descLagUnknown, oneIf(k.LagUnknown), k.Name)
		collectPartitions(k, gauge)
	}
}

func collectPartitions(k api.Connector, gauge func(*prometheus.Desc, float64, ...string)) {
	// A repeated series fails the entire scrape. A partition is listed twice during a rebalance,
	// and after its topic was recreated.
	states := map[[2]string]string{}
	for _, p := range k.Partitions {
		if p.Held {
			p.State = partitionHeld
		}
		if key := [2]string{p.Topic, partitionLabel(p.Partition)}; !slices.Contains(stoppedStates, states[key]) {
			states[key] = p.State
		}
	}
	counts := map[string]float64{api.ConnectorRunning: 0, api.ConnectorUnassigned: 0, api.ConnectorFailed: 0}
	for key, state := range states {
		if counts[state]++; slices.Contains(stoppedStates, state) {
			gauge(descStopped, 1, k.Name, key[0], key[1], state)
		}
	}
	for state, count := range counts {
		gauge(descPartitions, count, k.Name, state)
	}
}

func oneIf(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
