package status

// The metrics of the entire cluster.

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/api"
)

var (
	gaugeHealthy    = DescribeGauge("cluster_healthy", "1 if the status is healthy, otherwise 0.")
	gaugeSeverity   = DescribeGauge("cluster_severity", "0 if the status is ok, 1 if it is degraded, 2 if it is down.")
	gaugeLagUnknown = DescribeGauge("cluster_connector_lag_unknown",
		"1 if the connector's lag is unknown, otherwise 0. nyala_ingest_lag_records then lacks those partitions.", "connector")
	gaugeCanLose = DescribeGauge("cluster_can_lose",
		"How many of a unit, node or zone, the cluster can lose right now and keep every quorum. Absent while unknown.", "unit")
	gaugeNodeUp     = DescribeGauge("cluster_node_up", "1 if a node is up, 0 if it is down or starting.", "node")
	gaugeLeaderless = DescribeGauge("cluster_tablets_without_leader", "Tablets that are awake and have no leader.", "table")
	gaugeTableRows  = DescribeGauge("cluster_table_rows", "Live rows, counting one replica of each tablet. Absent while unknown.", "table")
	gaugeTableBytes = DescribeGauge("cluster_table_bytes",
		"Bytes on disk and in memory, counting one replica of each tablet. Absent while unknown.", "table")
	gaugeColdBytes = DescribeGauge("cluster_table_cold_bytes",
		"Bytes in cold storage, which nyala_cluster_table_bytes excludes. Absent while unknown.", "table")
	gaugeColdPending = DescribeGauge("cluster_table_cold_pending_bytes",
		"Local bytes of one replica that are due to move to cold storage. Absent while unknown.", "table")
	gaugeNoSource = DescribeGauge("cluster_table_lost_connector", "1 if the definition has lost all connectors of the table.", "table")
	gaugeExpiry   = DescribeGauge("cluster_table_expiry_overdue_seconds",
		"How much longer than usual a table's expired rows may have been visible.", "table")
	gaugeOverdue = DescribeGauge("cluster_table_retention_overdue_seconds",
		"How long the table's oldest range has been expired without being dropped, or 0.", "table")
	gaugeScrubOverdue = DescribeGauge("cluster_node_scrub_overdue_seconds",
		"How much older than allowed a node's last verification of its files is, or 0.", "node")
	gaugeOldestDead = DescribeGauge("cluster_table_oldest_dead_row_seconds",
		"How long ago the oldest dead row in the table's files was deleted or replaced, or 0. Absent while unknown.", "table")
	gaugeDeadOverdue = DescribeGauge("cluster_table_dead_rows_overdue_seconds",
		"How long a dead row has been in the table's files beyond its deadline, or 0. Absent while unknown.", "table")
	gaugeState = DescribeGauge("cluster_connector_state", "1 for the connector's state, 0 for the others: running, "+
		"paused (by backpressure), starting, unassigned, failed, and pausing, suspended and stopped (by an operator).",
		"connector", "state")
	gaugePartitions = DescribeGauge("cluster_partitions", "Kafka partitions in each state.", "connector", "state")
	gaugeStopped    = DescribeGauge("cluster_partition_stopped", "1 for a partition that needs an operator: failed, topic_recreated, "+
		"or held by a missing range or by deleted records. Others have no series.", "connector", "topic", "partition", "state")
)

// gaugeDescriptions has the cluster's metrics by name.
var gaugeDescriptions = map[string]*prometheus.Desc{}

// DescribeGauge declares a metric of the cluster, and returns its name. Call it only to initialize a
// package's variable.
func DescribeGauge(name, help string, labels ...string) string {
	gaugeDescriptions[name] = Describe(name, help, labels...)
	return name
}

const (
	partitionRecreated = "topic_recreated"
	partitionHeld      = "held" // stands for api.Partition.Held, whatever the state
)

var (
	connectorStates = append(slices.Clone(api.ConnectorStates), api.ConnectorPausing, api.ConnectorStopped)
	stoppedStates   = []string{api.ConnectorFailed, partitionRecreated, partitionHeld}
)

// clusterCollector exists for one request, and is not in Metrics.Registry.
type clusterCollector []clusterGauge

// Describe implements prometheus.Collector. The node's collector lists the descriptions.
func (clusterCollector) Describe(chan<- *prometheus.Desc) {}

// Collect implements prometheus.Collector.
func (c clusterCollector) Collect(ch chan<- prometheus.Metric) {
	for _, g := range c {
		if d := gaugeDescriptions[g.Name]; d != nil { // a newer node may share more
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, g.Value, g.Labels...)
		}
	}
}

// gaugesOf derives metrics from the status, so that the two cannot disagree.
func (n *Cluster) gaugesOf(s api.Status) (out []clusterGauge) {
	gauge := func(name string, v float64, labels ...string) { out = append(out, clusterGauge{name, labels, v}) }
	gauge(gaugeHealthy, oneIf(s.Healthy))
	gauge(gaugeSeverity, float64(slices.Index(api.Severities, s.Severity)))
	if s.CanLose != nil {
		gauge(gaugeCanLose, float64(s.CanLose.Nodes), "node")
		gauge(gaugeCanLose, float64(s.CanLose.Zones), "zone")
	}
	for _, node := range s.Nodes {
		gauge(gaugeNodeUp, oneIf(node.State == api.StateUp), node.ID)
		gauge(gaugeScrubOverdue, float64(node.ScrubOverdueSeconds), node.ID)
	}
	n.Features.clusterMetrics(s, gauge)
	leaderless := map[string]float64{}
	for _, t := range s.Tablets {
		leaderless[t.Table] += oneIf(t.Leader == "" && !t.Asleep)
	}
	for table, count := range leaderless {
		gauge(gaugeLeaderless, count, table)
	}
	for _, t := range s.Tables {
		if !t.SizeUnknown {
			gauge(gaugeTableRows, float64(t.Rows), t.Name)
			gauge(gaugeTableBytes, float64(t.Bytes), t.Name)
			gauge(gaugeColdBytes, float64(t.ColdBytes), t.Name)
			gauge(gaugeColdPending, float64(t.PendingBytes), t.Name)
		}
		gauge(gaugeExpiry, float64(t.ExpiryOverdueSeconds), t.Name)
		gauge(gaugeOverdue, float64(t.RetentionOverdueSeconds), t.Name)
		if !t.DeadRowsAgeUnknown || t.DeadRowsOverdueSeconds > 0 {
			gauge(gaugeOldestDead, float64(t.OldestDeadRowSeconds), t.Name)
			gauge(gaugeDeadOverdue, float64(t.DeadRowsOverdueSeconds), t.Name)
		}
		gauge(gaugeNoSource, oneIf(t.LostConnector), t.Name)
	}
	for _, k := range s.Connectors {
		for _, state := range connectorStates {
			gauge(gaugeState, oneIf(state == k.State), k.Name, state)
		}
		gauge(gaugeLagUnknown, oneIf(k.LagUnknown), k.Name)
		collectPartitions(k, gauge)
	}
	return out
}

func collectPartitions(k api.Connector, gauge func(string, float64, ...string)) {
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
		counts[state]++
		if slices.Contains(stoppedStates, state) {
			gauge(gaugeStopped, 1, k.Name, key[0], key[1], state)
		}
	}
	for state, count := range counts {
		gauge(gaugePartitions, count, k.Name, state)
	}
}

func oneIf(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}
