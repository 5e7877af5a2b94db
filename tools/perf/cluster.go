package perf

// The benchmark's nodes, in this process or in separate ones, on real files and loopback
// connections.

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/configs"
	"nyala/connector"
	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/store/vfs"
	"nyala/tools/child"
)

const (
	events      = "events"
	healthLimit = 2 * time.Minute
	// nodeStopLimit is longer than a node's own shutdown timeout.
	nodeStopLimit = time.Minute
	pollEvery     = 25 * time.Millisecond
	flushesMax    = 16 // concurrent flush requests, which each need a connection
	reasonsMax    = 4  // limits the reasons in an error, since hundreds of tablets can share one
)

// cluster is the set of nodes in a run. They run in this process, or each in its own.
type cluster struct {
	program   string // the nodes' executable; "" runs them in this process
	dir       string
	config    *configs.Config
	nodes     []*member
	processes launch.Nodes // the same nodes; never started if they run in this process
	http      *http.Client
	tls       bool
	log       *os.File // for the nodes in this process
	logger    *slog.Logger
	started   time.Time // when startCluster began to start the nodes

	mu struct {
		sync.Mutex
		freshness, recent *distribution   // nil while not being measured
		decided           map[int32]int64 // the highest watermarks seen, by partition
	}
}

// member is a node. After a kill, it gets a new node or process with the same id and address.
type member struct {
	*launch.Node
	node *connector.Node // nil while it is down, or if it is a separate process
	plug *plug           // node's network
}

func (m *member) up() bool { return m.node != nil || m.Running() }

const (
	logFile    = "nodes.log"
	configFile = "perf.yaml"
)

// startCluster starts the nodes, with their configuration and log in dir. Without a broker address,
// the nodes have no connectors.
func startCluster(o options, dir, kafka, program string) (c *cluster, err error) {
	c = &cluster{program: program, dir: dir, http: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 64}}}
	text, err := c.text(o, dir, kafka)
	if err == nil && o.tls {
		text, err = c.secure(text)
	}
	if err == nil {
		c.config, err = configs.Parse(filepath.Join(dir, configFile), []byte(text), os.LookupEnv, os.ReadFile)
	}
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(filepath.Join(dir, configFile), []byte(text), 0o644); err != nil {
		return nil, fmt.Errorf("perf: %w", err)
	}
	if c.log, err = os.Create(filepath.Join(dir, logFile)); err != nil {
		return nil, fmt.Errorf("perf: %w", err)
	}
	c.logger, c.started = slog.New(slog.NewTextHandler(c.log, nil)), time.Now()
	if err := c.startAll(); err != nil {
		return nil, errors.Join(err, c.close())
	}
	return c, nil
}

// explain adds the last error in the nodes' log to err, because the log is deleted with the
// directory.
func (c *cluster) explain(err error) error {
	text, _ := os.ReadFile(filepath.Join(c.dir, logFile)) // without a log, there is nothing to add
	last := ""
	for line := range strings.Lines(string(text)) {
		if strings.Contains(line, "level=ERROR") {
			last = strings.TrimSpace(line)
		}
	}
	if last == "" {
		return err
	}
	return fmt.Errorf("%w; the nodes' last error: %s", err, last)
}

func (c *cluster) text(o options, dir, kafka string) (text string, err error) {
	if c.processes, err = launch.NewNodes(1, o.replicas, dir); err != nil {
		return "", fmt.Errorf("perf: %w", err)
	}
	for _, n := range c.processes {
		n.Log = filepath.Join(dir, logFile)
		c.nodes = append(c.nodes, &member{Node: n})
	}
	text = fmt.Sprintf(configuration, c.processes.Section("perf", o.replicas), o.memory) + cmp.Or(o.sections, o.table())
	if kafka != "" {
		text += fmt.Sprintf(connectors, kafka, topic)
	}
	return text, nil
}

const configuration = `%s
node: {memory: %s, durability: fsync}
`

const connectors = `kafka: {brokers: ['%s']}
connectors:
  - {name: events, topics: [%s], table: events, format: json, timestamp_unit: us}
`

func (c *cluster) startAll() error {
	for _, m := range c.nodes {
		if err := c.start(m); err != nil {
			return err
		}
	}
	return nil
}

func (c *cluster) start(m *member) (err error) {
	if c.program != "" {
		err = m.Start(c.program, filepath.Join(c.dir, configFile))
	} else {
		m.plug = newPlug()
		m.node, err = connector.Start(connector.Options{
			Config: c.config, Node: m.ID, FS: vfs.OS(), Listen: m.plug.listen, Dial: m.plug.dial, Entropy: rand.Reader,
			Logger: c.logger, Version: "perf", Freshness: c.fresh,
		})
	}
	if err != nil {
		return fmt.Errorf("perf: node %s: %w", m.ID, err)
	}
	return nil
}

// kill kills a node. A separate process gets SIGKILL. A node in this process loses its network, and
// the returned function then closes it.
func (c *cluster) kill(m *member) (cleanUp func(), err error) {
	if c.program != "" {
		err := c.failed()
		m.Kill()
		return func() {}, err
	}
	m.plug.pull()
	node := m.node
	m.node = nil
	return func() {
		// Closing a node without a network returns meaningless errors. Real damage would be found
		// by its successor, which opens the same files.
		_ = node.Close()
	}, nil
}

// failed returns an error if a node exited unexpectedly.
func (c *cluster) failed() error {
	if err := c.processes.Failed(); err != nil {
		return fmt.Errorf("perf: %w", err)
	}
	for _, m := range c.nodes {
		if m.node == nil {
			continue
		}
		select {
		case <-m.node.Done():
			return fmt.Errorf("perf: node %s exited unexpectedly", m.ID)
		default:
		}
	}
	return nil
}

func (c *cluster) close() error {
	err := launch.Each(c.nodes, func(m *member) error {
		if m.node != nil {
			return m.node.Close()
		}
		m.Kill() // its data is about to be deleted
		return nil
	})
	c.http.CloseIdleConnections()
	return errors.Join(err, c.log.Close())
}

// stop stops the nodes gracefully, so that none needs to catch up later. They must be separate
// processes.
func (c *cluster) stop() error {
	return launch.Each(c.nodes, func(m *member) error {
		if err := m.Stop(nodeStopLimit); err != nil {
			return fmt.Errorf("perf: node %s did not stop cleanly: %s", m.ID, child.Cause(err))
		}
		return nil
	})
}

// fresh adds the freshness of rows to the distributions that are being measured.
func (c *cluster) fresh(seconds float64, rows int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range []*distribution{c.mu.freshness, c.mu.recent} {
		if d != nil {
			d.add(seconds*1000, rows)
		}
	}
}

// measureFreshness starts collecting into d, or stops if d is nil.
func (c *cluster) measureFreshness(d *distribution) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.freshness = d
}

// recently returns the freshness collected since the last call, and continues collecting into d.
func (c *cluster) recently(d *distribution) (last *distribution) {
	c.mu.Lock()
	defer c.mu.Unlock()
	last, c.mu.recent = c.mu.recent, d
	return last
}

// alive returns a client for a node that is up.
func (c *cluster) alive() *api.Client {
	for _, m := range c.nodes {
		if m.up() {
			return c.client(m)
		}
	}
	return c.client(c.nodes[0])
}

func (c *cluster) client(m *member) *api.Client {
	return &api.Client{Server: m.HTTP, HTTP: c.http, TLS: c.tls}
}

func (c *cluster) status(ctx context.Context) (s api.Status, err error) {
	err = c.alive().Get(ctx, "/api/v1/status", nil, &s)
	return s, err
}

// awaitHealthy waits until every node is up, every tablet has all its replicas and a leader, and
// every partition has a consumer.
func (c *cluster) awaitHealthy(ctx context.Context, partitions int) error {
	return c.awaitHealthyWithin(ctx, partitions, healthLimit)
}

func (c *cluster) awaitHealthyWithin(ctx context.Context, partitions int, limit time.Duration) error {
	return c.awaitStatus(ctx, limit, "the cluster is not healthy", func(_ context.Context, s api.Status) error {
		readers := 0
		for _, k := range s.Connectors {
			readers += len(k.Partitions)
		}
		if s.Healthy && readers == partitions {
			return nil
		}
		why := s.Reasons
		if more := len(why) - reasonsMax; more > 0 {
			why = append(why[:reasonsMax], fmt.Sprintf("and %d more", more))
		}
		if readers != partitions {
			why = append(why, fmt.Sprintf("%d of %d partitions have a reader", readers, partitions))
		}
		return errors.New(strings.Join(why, "; "))
	})
}

// awaitStatus is await for a check of the cluster's status.
func (c *cluster) awaitStatus(ctx context.Context, limit time.Duration, problem string,
	check func(context.Context, api.Status) error) error {
	return c.await(ctx, limit, problem, func(ctx context.Context) error {
		s, err := c.status(ctx)
		if err != nil {
			return err
		}
		return check(ctx, s)
	})
}

// await polls until check returns nil or a node exits. After limit, it reports the problem.
func (c *cluster) await(ctx context.Context, limit time.Duration, problem string, check func(context.Context) error) error {
	err := c.processes.Await(ctx, limit, pollEvery, func(ctx context.Context) error {
		if c.failed() != nil { // Await does not see the nodes in this process
			return nil
		}
		return check(ctx)
	})
	if failed := c.failed(); failed != nil || err == nil {
		return failed
	}
	return fmt.Errorf("perf: %s %w", problem, err)
}

// committed returns the number of processed offsets in the topic. It queries each node for its own
// part, which is cheaper than a full status.
func (c *cluster) committed(ctx context.Context) (n int64, err error) {
	low := map[int32]int64{}
	for _, m := range c.nodes {
		if !m.up() {
			continue
		}
		var l api.Local
		if err := c.client(m).Get(ctx, "/internal/v1/local", url.Values{"brief": {"true"}}, &l); err != nil {
			return 0, err
		}
		for _, f := range l.Connectors {
			for _, p := range f.Partitions {
				low[p.Partition] = max(low[p.Partition], p.Watermark)
			}
		}
	}
	return c.raiseDecided(low), nil
}

// raiseDecided records the watermarks and returns their sum. A partition that is moving between
// nodes appears in no response, and must not count as unread.
func (c *cluster) raiseDecided(now map[int32]int64) (sum int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for partition, w := range c.mu.decided {
		now[partition] = max(now[partition], w)
	}
	c.mu.decided = now
	for _, w := range now {
		sum += w
	}
	return sum
}

// awaitCommitted waits until n offsets are processed.
func (c *cluster) awaitCommitted(ctx context.Context, n int64, progress func(int64)) error {
	var last, failed error
	stalled, best := time.Now(), int64(-1)
	err := launch.Poll(ctx, pollEvery, func() bool {
		failed = c.failed()
		if failed != nil {
			return true
		}
		now, err := c.committed(ctx)
		last = err
		if err != nil {
			return false
		}
		if now > best {
			best, stalled = now, time.Now()
			progress(now)
		}
		return now >= n || time.Since(stalled) > healthLimit
	})
	if failed != nil {
		return failed
	}
	if err == nil && best < n {
		err = fmt.Errorf("perf: %d of %d events are committed, with no progress for %s: %w",
			best, n, healthLimit, errors.Join(last, errors.New("stalled")))
	}
	return err
}

// flush flushes the rows in memory to files on all nodes.
func (c *cluster) flush(ctx context.Context) error {
	if c.program != "" {
		return c.flushProcesses(ctx)
	}
	return launch.Each(c.nodes, func(m *member) error { return m.node.Checkpoint(ctx) })
}

// flushProcesses has the leaders flush, and waits until the followers have adopted their files.
func (c *cluster) flushProcesses(ctx context.Context) error {
	s, err := c.status(ctx)
	if err != nil {
		return err
	}
	var flushes errgroup.Group
	flushes.SetLimit(flushesMax)
	for _, t := range s.Tablets {
		flushes.Go(func() error {
			response, err := c.alive().Do(ctx, http.MethodPost, "/api/v1/tablets/"+t.ID+"/flush", nil, nil)
			if err != nil {
				return fmt.Errorf("perf: flushing tablet %s: %w", t.ID, err)
			}
			return response.Body.Close()
		})
	}
	if err := flushes.Wait(); err != nil {
		return err
	}
	want := map[string]uint64{} // by tablet; later compactions must not raise it
	return c.awaitStatus(ctx, healthLimit, "the flush is incomplete", func(_ context.Context, s api.Status) (err error) {
		for _, t := range s.Tablets {
			if want[t.ID] == 0 {
				for _, r := range t.Replicas {
					want[t.ID] = max(want[t.ID], r.CommittedIndex)
				}
			}
			for _, r := range t.Replicas {
				if r.CommittedIndex < want[t.ID] {
					err = fmt.Errorf("tablet %s on %s: got the files of index %d, want %d", t.ID, r.Node, r.CommittedIndex, want[t.ID])
				}
			}
		}
		return err
	})
}

// cpu returns the CPU time of all node processes, or 0 if it is unknown.
func (c *cluster) cpu() (sum time.Duration) {
	for _, m := range c.nodes {
		sum += processCPU(m.PID())
	}
	return sum
}

// residentMax returns the highest peak memory of a node process, or 0 if it is unknown.
func (c *cluster) residentMax() (bytes int64) {
	for _, m := range c.nodes {
		_, peak := launch.Resident(m.PID())
		bytes = max(bytes, peak)
	}
	return bytes
}

// count counts the table's rows by reading it.
func (c *cluster) count(ctx context.Context) (int64, error) {
	var rows int64
	err := c.alive().Get(ctx, rowsPath, url.Values{"count": {"true"}}, &rows)
	return rows, err
}
