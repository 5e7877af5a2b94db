package perf

// The shapes whose records arrive at an even rate: steady, and many small tables with a topic each.

import (
	"context"
	"fmt"
	"maps"
	"math"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/wait"
)

// manyTables measures one cluster. It creates its own topics, because they must start empty.
func manyTables(ctx context.Context, o options, p *progress, binary string) (f figures, err error) {
	prefix := uniqueName()
	var names []string
	o.sections = o.kafkaSection() + "tables:\n"
	for i := range o.tables {
		names = append(names, fmt.Sprintf("%s_%d", prefix, i))
		o.sections += fmt.Sprintf("  - {name: %s, columns: [{name: id, type: int64}, {name: s, type: string}], primary_key: [id]}\n",
			names[i])
	}
	o.sections += fmt.Sprintf("connectors:\n  - {name: perf, topics_regex: '%s_[0-9]+', table: '{topic}'}\n", prefix)
	o.events = o.rate * o.freshness.Milliseconds() / 1000
	err = withTopics(ctx, o.brokers, names, 1, 0, func(client *kgo.Client) error {
		return measure(ctx, o, p, binary, func(m *run, ctx context.Context) error {
			if err := m.cluster.awaitHealthyWithin(ctx, o.tables, startLimit); err != nil {
				return err
			}
			measured := figures{"healthy_seconds": time.Since(m.cluster.started).Seconds()}
			if err := m.idleCPU(ctx, measured); err != nil {
				return err
			}
			if err := m.trickle(ctx, client, names, int64(o.tables), measured, func(i int64) *kgo.Record {
				return &kgo.Record{Topic: names[i%int64(o.tables)], Value: fmt.Appendf(nil, `{"id":%d,"s":"x"}`, i)}
			}); err != nil {
				return err
			}
			if bytes := m.cluster.residentMax(); bytes > 0 {
				measured["rss_bytes_max"] = float64(bytes)
			}
			f = measured
			return nil
		})
	})
	return f, err
}

// steady measures what a backlog hides: fetches and log entries are small, so an event costs more.
func steady(ctx context.Context, o options, p *progress, binary string) (f figures, err error) {
	const linger = 5 * time.Millisecond // the default of Kafka's own producer
	topic, partitions, value := uniqueName(), int64(o.partitions), o.values(time.Now())
	o.sections = o.eventSections(topic)
	o.events = o.rate * o.freshness.Milliseconds() / 1000
	err = withTopics(ctx, o.brokers, []string{topic}, o.partitions, linger, func(client *kgo.Client) error {
		return measure(ctx, o, p, binary, func(m *run, ctx context.Context) error {
			if err := m.cluster.awaitHealthyWithin(ctx, o.partitions, startLimit); err != nil {
				return err
			}
			measured, before := figures{}, m.cluster.cpu()
			if err := m.trickle(ctx, client, []string{"events"}, partitions, measured, func(i int64) *kgo.Record {
				return &kgo.Record{Topic: topic, Partition: int32(i % partitions), Value: value()}
			}); err != nil {
				return err
			}
			if err := m.cluster.flush(ctx); err != nil {
				return err
			}
			if cpu := m.cluster.cpu() - before; cpu > 0 {
				measured["cpu_us_per_event"] = float64(cpu.Microseconds()) / float64(o.events)
				measured["rss_bytes_max"] = float64(m.cluster.residentMax())
			}
			f = measured
			return nil
		})
	})
	return f, err
}

// idleCPU waits for the cluster to become idle, and then measures the CPU usage while nothing is
// produced.
func (m *run) idleCPU(ctx context.Context, f figures) error {
	m.progress.begin("idle", 0, "")
	wait.Sleep(ctx, m.options.idle)
	begin, nodes, all := time.Now(), m.cluster.cpu(), machineCPU()
	if !wait.Sleep(ctx, m.options.idle) {
		return context.Cause(ctx)
	}
	if all > 0 {
		seconds := time.Since(begin).Seconds()
		f["idle_cores"] = (m.cluster.cpu() - nodes).Seconds() / seconds
		f["idle_cores_elsewhere"] = max((machineCPU()-all).Seconds()/seconds-f["idle_cores"], 0)
	}
	return m.cluster.failed()
}

// trickle produces at an even rate, counts the rows of the tables, and reports their freshness. The
// first records are not measured, because the client looks up each partition before it uses it.
func (m *run) trickle(ctx context.Context, client *kgo.Client, tables []string, first int64, f figures,
	record func(int64) *kgo.Record) error {
	o := &m.options
	if o.events == 0 {
		return nil
	}
	m.progress.begin("freshness, settling", 0, "")
	if err := produceAll(ctx, client, first, record); err != nil {
		return err
	}
	before, err := m.cluster.awaitTables(ctx, tables, first)
	if err != nil {
		return err
	}
	m.progress.begin("freshness", o.events, "events")
	begin := time.Now()
	if err := produceAll(ctx, client, o.events, func(i int64) *kgo.Record {
		if early := time.Until(begin.Add(time.Duration(float64(i) / float64(o.rate) * float64(time.Second)))); early > 0 {
			wait.Sleep(ctx, max(early, time.Millisecond)) // a timer for each record would limit the rate
			m.progress.at(i)
		}
		return record(first + i)
	}); err != nil {
		return err
	}
	f["produced_per_second"] = float64(o.events) / time.Since(begin).Seconds()
	wait.Sleep(ctx, min(o.freshness, warmUp)) // counting would delay the last rows
	after, err := m.cluster.awaitTables(ctx, tables, first+o.events)
	if err != nil {
		return err
	}
	f["rows"] = float64(first + o.events)
	f["freshness_mean_ms"], f["freshness_p99_ms"] = after.since(before)
	return nil
}

// awaitTables waits until the tables together have this many rows, and returns their freshness.
func (c *cluster) awaitTables(ctx context.Context, names []string, want int64) (*histogram, error) {
	if err := c.await(ctx, healthLimit, "rows are missing", func(ctx context.Context) error {
		var sum, rows int64
		for _, name := range names {
			if err := c.alive().Get(ctx, "/api/v1/tables/"+name+"/rows", url.Values{"count": {"true"}}, &rows); err != nil {
				return err
			}
			sum += rows
		}
		if sum != want {
			return fmt.Errorf("got %d rows, want %d", sum, want)
		}
		return nil
	}); err != nil {
		return nil, err
	}
	h := &histogram{upTo: map[float64]float64{}}
	if err := c.eachMetric(ctx, h.add); err != nil {
		return nil, err
	}
	if h.upTo[math.Inf(1)] == 0 {
		return nil, fmt.Errorf("perf: the nodes have %d rows, but report no freshness", want)
	}
	return h, nil
}

// histogram is the sum of the freshness histograms of all connectors and nodes.
type histogram struct {
	sum  float64             // seconds
	upTo map[float64]float64 // cumulative counts by upper bound in seconds, including +Inf
}

var freshnessLine = regexp.MustCompile(`^nyala_ingest_freshness_seconds_(?:sum.*|bucket.*le="(.*?)".*) (\S+)$`)

// add adds a line of Prometheus's text format, if it belongs to the histogram.
func (h *histogram) add(line string) {
	match := freshnessLine.FindStringSubmatch(line)
	if match == nil {
		return
	}
	value, _ := strconv.ParseFloat(match[2], 64)
	if bound, err := strconv.ParseFloat(match[1], 64); err == nil {
		h.upTo[bound] += value
	} else {
		h.sum += value
	}
}

// since returns the mean of the samples that were added after an earlier state, and the finite
// bound of the bucket with their p99, in milliseconds.
func (h *histogram) since(earlier *histogram) (mean, p99 float64) {
	count := max(h.upTo[math.Inf(1)]-earlier.upTo[math.Inf(1)], 1)
	bounds := slices.Sorted(maps.Keys(h.upTo))
	for _, bound := range bounds[:len(bounds)-1] {
		p99 = bound
		if h.upTo[bound]-earlier.upTo[bound] >= 0.99*count {
			break
		}
	}
	return 1000 * (h.sum - earlier.sum) / count, 1000 * p99
}
