package status

// The Prometheus metrics.

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
)

// Metrics serves GET /metrics. Counters and gauges that other packages keep are read at scrape
// time; only histograms are observed as events happen.
type Metrics struct {
	onFreshness func(seconds float64, rows int) // may be nil
	Registry    *prometheus.Registry
	Duplicates  prometheus.Counter
	Scanned     prometheus.Counter
	Outdated    Outdated
	Writes      Writes
	freshness   *prometheus.HistogramVec
	observed    sync.Map // the names of the connectors that have series in freshness
	fsync       prometheus.Histogram
	compaction  prometheus.Histogram

	coldRequests, coldBytes *prometheus.CounterVec
}

var fastBuckets = prometheus.ExponentialBuckets(50e-6, 2, 18) // 50 us to 6.5 s

// NewMetrics returns the metrics of a node. onFreshness also receives each freshness observation.
func NewMetrics(onFreshness func(seconds float64, rows int)) *Metrics {
	m := &Metrics{onFreshness: onFreshness, Registry: prometheus.NewRegistry()}
	m.Duplicates = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "nyala_duplicates_dropped_total", Help: "Rows that were sent again and deduplicated, which is normal after a crash."})
	m.Scanned = prometheus.NewCounter(prometheus.CounterOpts{
		Name: "nyala_scan_rows_total", Help: "Rows returned to readers."})
	m.freshness = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "nyala_ingest_freshness_seconds", Help: "From a record's timestamp to its row being readable.",
		Buckets: prometheus.ExponentialBuckets(1e-3, 2, 20)}, []string{"connector"})
	m.fsync = prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "nyala_wal_fsync_seconds", Help: "Duration of a write to the log, including its fsync.", Buckets: fastBuckets})
	m.compaction = prometheus.NewHistogram(prometheus.HistogramOpts{
		Name: "nyala_compaction_seconds", Help: "Duration of a compaction performed by this node.",
		Buckets: prometheus.ExponentialBuckets(0.01, 4, 10)})
	m.coldRequests = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "nyala_cold_operations_total",
		Help: "Operations on cold storage: read, write, list, delete or claim. A read is one request."}, []string{"operation"})
	m.coldBytes = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "nyala_cold_bytes_total",
		Help: "Bytes that were requested from cold storage (read), or sent there (write)."}, []string{"operation"})
	for _, operation := range []string{"read", "write"} { // a series that appears late has no rate at first
		m.coldRequests.WithLabelValues(operation)
		m.coldBytes.WithLabelValues(operation)
	}
	m.Registry.MustRegister(m.Duplicates, m.Scanned, m.freshness, m.fsync, m.compaction, m.coldRequests, m.coldBytes,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return m
}

// CountColdRequest counts an operation on cold storage.
func (m *Metrics) CountColdRequest(operation string, bytes int64) {
	m.coldRequests.WithLabelValues(operation).Inc()
	if bytes > 0 {
		m.coldBytes.WithLabelValues(operation).Add(float64(bytes))
	}
}

// Handler serves the metrics, including those read from local and from cluster. Call it once.
func (m *Metrics) Handler(local *Local, cluster *Cluster) http.Handler {
	m.Registry.MustRegister(&collector{local, cluster.Version})
	gather := func(ctx context.Context) prometheus.Gatherer {
		m.forgetConnectors(local.Definition.Connectors())
		ofCluster := prometheus.NewRegistry()
		ofCluster.MustRegister(clusterCollector(cluster.gauges(ctx)))
		return prometheus.GathererFunc(returning(prometheus.Gatherers{m.Registry, ofCluster}.Gather()))
	}
	var scrapes wait.Shared[prometheus.Gatherer]
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		promhttp.HandlerFor(scrapes.Do(r.Context(), gather), promhttp.HandlerOpts{}).ServeHTTP(w, r)
	})
}

func returning[T any](v T, err error) func() (T, error) { return func() (T, error) { return v, err } }

// ObserveFreshness returns ingest.Host.Freshness for a connector.
func (m *Metrics) ObserveFreshness(connector string) func(seconds float64, rows int) {
	m.freshnessOf(connector)
	return func(seconds float64, rows int) {
		m.freshnessOf(connector).Observe(seconds) // a scrape may have removed it since
		if f := m.onFreshness; f != nil {
			f(seconds, rows)
		}
	}
}

func (m *Metrics) freshnessOf(connector string) prometheus.Observer {
	h := m.freshness.WithLabelValues(connector)
	m.observed.LoadOrStore(connector, nil)
	return h
}

// forgetConnectors removes the series of the connectors that are not defined. All other series of
// connectors, tables and exports are derived for each scrape, and so end by themselves.
func (m *Metrics) forgetConnectors(defined []configs.Connector) {
	names := map[string]bool{}
	for _, k := range defined {
		names[k.Name] = true
	}
	for key := range m.observed.Range {
		if name := key.(string); !names[name] {
			m.observed.Delete(name)
			m.freshness.DeleteLabelValues(name)
		}
	}
}

// ObserveSync records an fsync of the log.
func (m *Metrics) ObserveSync(took time.Duration, _ int64) { m.fsync.Observe(took.Seconds()) }

// collector reads the node's state at scrape time.
type collector struct {
	node    *Local
	version string
}

// descriptions lists what Describe has returned, which is all that the collectors emit.
var descriptions []*prometheus.Desc

// Describe declares a metric of the node. Call it only to initialize a package's variable.
func Describe(name, help string, labels ...string) *prometheus.Desc {
	d := prometheus.NewDesc("nyala_"+name, help, labels, nil)
	descriptions = append(descriptions, d)
	return d
}

var (
	descRecords = Describe("ingest_records_total", "Offsets consumed from Kafka.", "connector")
	descBytes   = Describe("ingest_bytes_total", "Bytes of records consumed from Kafka.", "connector")
	descRows    = Describe("ingest_rows_total", "Rows acknowledged.", "connector")
	descLag     = Describe("ingest_lag_records", "Offsets from the watermark to the end of the partition: LAG in the status.",
		"connector", "topic", "partition")
	descLagSeconds = Describe("ingest_lag_seconds", "Age of the oldest record that may be unprocessed: BEHIND in the status.",
		"connector", "topic", "partition")
	descPaused    = Describe("paused_partitions", "Partitions paused because memory is exhausted or a disk is nearly full.", "connector")
	descSuspended = Describe("connector_suspended",
		"1 if an operator has paused or stopped the connector, otherwise 0. Its lag metrics continue.", "connector")
	descDeadLetters = Describe("dead_letters_total", "Bad records that became dead letters.", "connector", "stage", "reason")
	descSkipped     = Describe("skipped_records_total", "Records skipped intentionally, such as heartbeats and filtered records.",
		"connector", "table")
	descRowless = Describe("rowless_elements_total",
		"Enclosing elements of batches that were skipped, because their inner array is empty or absent.", "connector", "table")
	descLate = Describe("late_records_total",
		"Records skipped because retention has dropped their range, including batches that were skipped in part.", "connector", "table")
	descRescued = Describe("rescued_values_total",
		"Values stored in a rescue column. The label column is the one that they do not fit, or empty if they have none.",
		"connector", "column", "reason")
	descIgnored     = Describe("ignored_writes_total", "Writes ignored because their key has a higher version.", "table")
	descGaps        = Describe("gap_records_total", "Offsets that were deleted before they were read.", "connector")
	descLeaders     = Describe("raft_leaders", "Raft groups that this node leads.")
	descMemoryUsed  = Describe("memory_used_bytes", "Memory in use for rows, without the page cache.")
	descMemoryLimit = Describe("memory_limit_bytes", "The part of node.memory that is available for rows.")
	descCacheBytes  = Describe("page_cache_bytes", "Memory of the decoded pages and key blocks that short reads have cached.")
	descCacheTotal  = Describe("cache_bytes", "Memory of the cache of filters, indexes, keys, deletions and pages.")
	descCacheHits   = Describe("page_cache_hits_total", "Pages that short reads found in the page cache.")
	descCacheMisses = Describe("page_cache_misses_total", "Pages that short reads had to read from a file.")
	descGroupBytes  = Describe("group_cache_bytes", "Memory of the groups that aggregates have cached.")
	descGroupHits   = Describe("group_cache_hits_total", "Blocks of rows and sleeping tablets whose groups an aggregate found cached.")
	descGroupMisses = Describe("group_cache_misses_total", "Blocks of rows and sleeping tablets that an aggregate had to read.")
	descDiskFree    = Describe("disk_free_bytes", "Free bytes on the disk of tablets, wal or one of disks, which may be shared.",
		"directory")
	descDiskTotal = Describe("disk_total_bytes", "Size in bytes of the disk of a data directory.", "directory")
	descRefilled  = Describe("repair_bytes_total",
		"Bytes received by new, lagging and damaged replicas, from other nodes or from files that were still on the disk.", "from")
	descTablets = Describe("tablets", "Replicas on this node: running, failed or asleep.", "state")
	descUnder   = Describe("under_replicated_tablets",
		"Tablets with too few replicas. The catalog's leader counts those that lack a node, and each node those that lack "+
			"its own replica, as after a failed disk. Absent without a leader.")
	descMoving = Describe("moving_replicas",
		"Replicas being created on another node. The catalog's leader counts them; others report 0. Absent without a leader.")
	descExpiry = Describe("certificate_expiry_timestamp_seconds",
		"When the certificate in cert_file, http_cert_file or ca_file expires.", "file")
	descLifetime  = Describe("certificate_lifetime_seconds", "From the start to the end of a certificate's validity.", "file")
	descBuild     = Describe("build_info", "Always 1. The labels are the node's id and version.", "node", "version")
	descWALBytes  = Describe("wal_bytes", "Bytes of write-ahead log segments in use.")
	descWALPinned = Describe("wal_pinned_bytes", "Bytes of the log retained for entries that tablets have not flushed.")
)

// weakenedBy counts the tablets that are under-replicated because a running node has lost its replicas of
// them. The catalog does not know that.
func weakenedBy(self catalog.Member, own api.Local, view *catalog.Snapshot) (tablets int) {
	for _, t := range view.ReplicasOn(self) {
		replica, isOpen := own.Replicas[TabletID(t.ID)]
		_, lacksFiles := slices.BinarySearch(own.Lacks, uint64(t.ID))
		isLost := (isOpen && !replica.Votes()) || (!isOpen && lacksFiles)
		if isLost && view.IsUnderReplicated(t, self) && !view.IsUnderReplicated(t, catalog.Member{}) {
			tablets++
		}
	}
	return tablets
}

// Describe implements prometheus.Collector.
func (c *collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range descriptions {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c *collector) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	n := c.node
	l := n.Report((*store.Tablet).Brief)
	states := map[string]int{api.ReplicaRunning: 0, api.ReplicaFailed: 0}
	for _, r := range l.Replicas {
		states[r.State]++
	}
	for _, t := range n.catalog.Snapshot().ReplicasOn(n.System.Self) {
		if _, runs := l.Replicas[TabletID(t.ID)]; t.Asleep != nil && !runs {
			states[api.ReplicaAsleep]++
		}
	}
	for s, count := range states {
		gauge(descTablets, float64(count), s)
	}
	gauge(descBuild, 1, n.Self.ID, c.version)
	gauge(descLeaders, float64(l.Node.Leaders))
	for table, rows := range l.IgnoredWrites {
		ch <- prometheus.MustNewConstMetric(descIgnored, prometheus.CounterValue, float64(rows), table)
	}
	n.Features.nodeMetrics(l, gauge)
	under, moving := 0, 0
	if l.Node.Catalog == api.CatalogLeads {
		under, moving = n.catalog.Snapshot().ReplicaTotals()
	}
	if n.knowsCatalogLeader() { // otherwise no node counts them, and the sum would be 0
		gauge(descUnder, float64(under+weakenedBy(n.System.Self, l, n.catalog.Snapshot())))
		gauge(descMoving, float64(moving))
	}
	gauge(descMemoryUsed, float64(l.Node.MemoryUsed))
	gauge(descMemoryLimit, float64(l.Node.MemoryLimit))
	cache := n.tablets.Budget().Cache()
	gauge(descCacheBytes, float64(cache.PageBytes))
	gauge(descCacheTotal, float64(cache.Bytes))
	ch <- prometheus.MustNewConstMetric(descCacheHits, prometheus.CounterValue, float64(cache.Hits))
	ch <- prometheus.MustNewConstMetric(descCacheMisses, prometheus.CounterValue, float64(cache.Misses))
	groups := n.Reader.Groups.Stats()
	gauge(descGroupBytes, float64(groups.Bytes))
	ch <- prometheus.MustNewConstMetric(descGroupHits, prometheus.CounterValue, float64(groups.Hits))
	ch <- prometheus.MustNewConstMetric(descGroupMisses, prometheus.CounterValue, float64(groups.Misses))
	for _, d := range n.Space.Disks() {
		gauge(descDiskFree, float64(d.Free), d.Name)
		gauge(descDiskTotal, float64(d.Total), d.Name)
	}
	dropped, _ := n.droppedLines()
	ch <- prometheus.MustNewConstMetric(descDroppedLines, prometheus.CounterValue, float64(dropped))
	copied, reused := n.tablets.Refilled()
	ch <- prometheus.MustNewConstMetric(descRefilled, prometheus.CounterValue, float64(copied), "nodes")
	ch <- prometheus.MustNewConstMetric(descRefilled, prometheus.CounterValue, float64(reused), "disk")
	for file, certificate := range n.Guard.Certificates() {
		gauge(descExpiry, float64(certificate.NotAfter.Unix()), file)
		gauge(descLifetime, certificate.NotAfter.Sub(certificate.NotBefore).Seconds(), file)
	}
	w := n.Log.Stats()
	gauge(descWALBytes, float64(w.WAL.LogBytes))
	gauge(descWALPinned, float64(pinned(n.Log.Pins())))
	c.collectFiles(ch, gauge, l)
	c.collectConnectors(ch, gauge)
	c.collectLinks(ch, gauge)
}

func (c *collector) collectConnectors(ch chan<- prometheus.Metric, gauge func(*prometheus.Desc, float64, ...string)) {
	count := func(d *prometheus.Desc, v int64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(v), labels...)
	}
	running := c.node.Connectors()
	for _, wanted := range c.node.Definition.Connectors() {
		name, s := wanted.Name, running[wanted.Name]
		count(descRecords, s.Counters.Records, name)
		count(descBytes, s.Counters.Bytes, name)
		count(descRows, s.Counters.Rows, name)
		count(descGaps, s.Counters.Lost, name)
		count(descSkipped, s.Counters.Skipped, name, wanted.Table)
		count(descRowless, s.Counters.Rowless, name, wanted.Table)
		count(descLate, s.Counters.Late, name, wanted.Table)
		if wanted.Rescue != "" && (len(s.Rescued) == 0 || s.Rescued[0].Column != "") {
			count(descRescued, 0, name, "", string(decode.UnknownField))
		}
		for _, r := range s.Rescued {
			count(descRescued, r.Values, name, r.Column, string(r.Reason))
		}
		letters := s.Counters.DeadLetters
		for _, letter := range ingest.Letters() { // export zeros too, or Prometheus would miss the first increase
			if _, some := letters[letter]; !some {
				count(descDeadLetters, 0, name, letter.Stage, letter.Reason)
			}
		}
		for letter, v := range letters {
			count(descDeadLetters, v, name, letter.Stage, letter.Reason)
		}
		paused := 0
		for _, p := range s.Partitions {
			if p.Throttled {
				paused++
			}
		}
		gauge(descPaused, float64(paused), name)
		suspended := 0.0
		if k, ok := c.node.catalog.Snapshot().Connector(name); ok && k.Desired != catalog.Running {
			suspended = 1
		}
		gauge(descSuspended, suspended, name)
		if s.LagUnknown && len(s.Partitions)+len(s.Survey.Unread) == 0 { // Kafka may never have responded
			gauge(descLagSeconds, s.LagSeconds, name, "", "")
		}
		for topic, since := range s.Survey.Denied { // Kafka may not even list its partitions
			gauge(descLagSeconds, max(time.Since(since).Seconds(), 1), name, topic, "")
		}
		collectLag(&s, func(topic string, partition int32, records, seconds float64) {
			if records >= 0 {
				gauge(descLag, records, name, topic, partitionLabel(partition))
			}
			gauge(descLagSeconds, seconds, name, topic, partitionLabel(partition))
		})
	}
}

// collectLag reports the lag of each partition that this node reads, and of the unread partitions
// that it counts. While the lag is unknown, records is -1 and seconds is how long it has been
// unknown, so that alerts still fire.
func collectLag(s *ingest.ConnectorStatus, report func(topic string, partition int32, records, seconds float64)) {
	now := time.Now()
	read := map[string]bool{}
	key := func(topic string, partition int32) string { return topic + "/" + partitionLabel(partition) }
	for _, p := range s.Partitions {
		read[key(p.Topic, p.Partition)] = true
		records := float64(p.LagRecords)
		if p.LagUnknown {
			records = -1
		}
		report(p.Topic, p.Partition, records, p.LagSeconds)
	}
	for _, p := range s.Survey.Unread {
		if !p.Counted || read[key(p.Topic, p.Partition)] {
			continue
		}
		if p.Next < 0 || p.End < 0 {
			report(p.Topic, p.Partition, -1, now.Sub(p.Oldest).Seconds())
			continue
		}
		records, seconds := p.Lag(now)
		report(p.Topic, p.Partition, float64(records), seconds)
	}
}

// pinned returns the bytes that the group pinning the oldest segment keeps from being recycled.
func pinned(pins []raftlog.Pin) int64 {
	if len(pins) == 0 {
		return 0
	}
	return pins[0].Bytes
}

func partitionLabel(p int32) string { return strconv.Itoa(int(p)) }
