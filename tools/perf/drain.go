package perf

// One cluster of node processes that reads a backlog.

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Backlog describes a topic of reference events (broker.Event) with distinct keys, and the cluster
// that is to read it. All fields are required.
type Backlog struct {
	Brokers  []string
	Topic    string
	Events   int64  // in the topic, whose partitions start at offset 0
	Binary   string // the nyala program that runs the nodes
	Replicas int    // and nodes
	Tablets  int
	Memory   string // of each node, as node.memory
}

// Drained is the cost of reading a backlog, from the start of the nodes.
type Drained struct {
	Readable time.Duration // until every row was readable
	Flushed  time.Duration // until every row was in a columnar file on every replica
	CPU      time.Duration // of all processes except the broker, until Flushed; 0 if unknown
	Rows     int64         // counted at the end

	Compactions int // that the nodes had finished by Flushed
}

// Drain reads the backlog with a temporary cluster, as `nyala perf ingest --shape reference` does.
// It does not change the topic, and fails unless the table has one row for each event.
func (b Backlog) Drain(ctx context.Context) (Drained, error) {
	f, err := drain(ctx, options{shape: shapeReference, session: "uuid", brokers: b.Brokers, events: b.Events, replicas: b.Replicas,
		tablets: b.Tablets, memory: b.Memory}, &progress{}, b.Binary, b.Topic)
	duration := func(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }
	return Drained{Readable: duration(f["committed_seconds"]), Flushed: duration(f["seconds"]),
		CPU: duration(f["cpu_us_per_event"] * float64(b.Events) / 1e6), Rows: int64(f["rows"]), Compactions: int(f["compactions"])}, err
}

// ProcessCPU returns the user and system time of a running process, or 0 if it is unknown.
func ProcessCPU(pid int) time.Duration { return processCPU(pid) }

// startLimit is long, because a backfill can create ranges for minutes before it stores a row.
const startLimit = 30 * time.Minute

// drain reads a backlog with a new cluster. It returns figures, possibly with an error, only if the
// table has all rows.
func drain(ctx context.Context, o options, p *progress, binary, topic string) (f figures, err error) {
	if o.shape == shapeBackfill {
		o.every = "1d"
	}
	o.sections = o.eventSections(topic)
	err = measure(ctx, o, p, binary, func(m *run, ctx context.Context) error {
		m.produced = o.events
		measured, err := m.readBacklog(ctx)
		if err != nil {
			return err
		}
		rows, err := m.check(ctx)
		if err != nil {
			return err
		}
		f, measured["rows"] = measured, float64(rows)
		if o.shape == shapeSustained && f["later_per_second"] == 0 {
			return fmt.Errorf("perf: the backlog lasted %.1f s, want more than --first %s: raise --events",
				f["committed_seconds"]-f["first_row_seconds"], o.first)
		}
		return nil
	})
	return f, err
}

// readBacklog measures from the start of the nodes until the topic is read.
func (m *run) readBacklog(ctx context.Context) (figures, error) {
	o, c, n := &m.options, m.cluster, float64(m.options.events)
	m.progress.begin("ingesting", o.events, "events")
	rows, err := c.awaitFirstRow(ctx)
	if err != nil {
		return nil, err
	}
	mark := func(done int64) position { return position{float64(done), time.Since(c.started).Seconds()} }
	begin, first := mark(rows), position{}
	if err := c.awaitCommitted(ctx, o.events, func(done int64) {
		m.progress.at(done)
		if now := mark(done); first.events == 0 && now.seconds-begin.seconds >= o.first.Seconds() && done > rows && done < o.events {
			first = now
		}
	}); err != nil {
		return nil, err
	}
	end := mark(o.events)
	f := figures{"first_row_seconds": begin.seconds, "committed_seconds": end.seconds, "committed_per_second": n / end.seconds}
	if rows < o.events {
		f["running_per_second"] = end.rateSince(begin)
	}
	if o.shape == shapeSustained && first.events > 0 {
		f["first_per_second"], f["later_per_second"] = first.rateSince(begin), end.rateSince(first)
		f["later_to_first"] = f["later_per_second"] / f["first_per_second"]
	}
	if o.shape != shapeBackfill {
		m.progress.begin("flushing", 0, "")
		if err := c.flush(ctx); err != nil {
			return nil, err
		}
		f["seconds"] = time.Since(c.started).Seconds()
		f["events_per_second"] = n / f["seconds"]
	}
	if cpu := c.cpu(); cpu > 0 {
		f["cpu_us_per_event"], f["rss_bytes_max"] = float64(cpu.Microseconds())/n, float64(c.residentMax())
	}
	f["compactions"], err = c.compactions(ctx)
	return f, err
}

// position is the number of committed events at a time since the start of the nodes.
type position struct{ events, seconds float64 }

func (p position) rateSince(earlier position) float64 {
	return (p.events - earlier.events) / (p.seconds - earlier.seconds)
}

// awaitFirstRow returns the first count of the table's rows that is not 0.
func (c *cluster) awaitFirstRow(ctx context.Context) (rows int64, err error) {
	err = c.await(ctx, startLimit, "no row is readable", func(ctx context.Context) (err error) {
		if rows, err = c.count(ctx); err == nil && rows == 0 {
			return errors.New("the table is empty")
		}
		return err
	})
	return rows, err
}
