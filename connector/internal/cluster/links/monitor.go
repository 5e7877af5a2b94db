package links

// Monitor: exchanges rows with the other nodes, and evaluates them.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/codes"
	"nyala/internal/wait"
	"nyala/raftlog"
)

// Durations, in pings of one second by default.
const (
	reportPings = 3 // a report is valid for this long
	// lastingPings is how long a fault lasts before it counts. It exceeds the time for which a dead
	// node's row is relayed, and the time that nodes take to redial one that has started.
	lastingPings = 6
	// relapsePings is how long a repeated quarantine outlasts its fault. With a wrong MTU, each new
	// connection works until its first large message.
	relapsePings = 15
	newPings     = 20 // a node counts as new for this long after it has joined
)

// Options are the dependencies of a Monitor.
type Options struct {
	Node     string
	Log      *raftlog.Log
	Catalog  func() *catalog.Snapshot
	Starting func() bool   // the node has not joined the cluster yet
	HungDisk func() string // a directory whose disk hangs, or ""
	FullDisk func() bool   // a disk has reached node.disk
	Dial     func(ctx context.Context, broker string) (net.Conn, error)
	Logger   *slog.Logger

	LackedCold func() []string // for the node's row
}

// Monitor keeps a node connected to all others, and its View current.
type Monitor struct {
	Options
	view    atomic.Pointer[View]
	brokers brokerProbes

	// Owned by the Run goroutine.
	joined              int // evaluations since Starting
	links, lost, silent streaks
	relapse             int                 // evaluations for which the quarantine is still held
	qualities           map[string]*quality // of the links to the other nodes
	speed               speed

	mu struct {
		sync.Mutex
		reports  map[string]report  // the last of each node
		records  map[string]*record // of each node, including this one
		stopping bool               // set by Stopping
	}
}

// report is what a node has sent.
type report struct {
	at      time.Time
	encoded []byte
	rows    matrix
}

// New returns a Monitor whose view has no faults.
func New(o Options) *Monitor {
	m := &Monitor{Options: o}
	m.view.Store(&View{self: o.Node})
	m.brokers.dial, m.brokers.mu.brokers = o.Dial, map[string]*broker{}
	m.mu.reports, m.mu.records = map[string]report{}, map[string]*record{}
	return m
}

// View returns the result of the last evaluation.
func (m *Monitor) View() *View { return m.view.Load() }

// BrokerFailed records that a connector could not connect to a broker in Kafka's metadata.
func (m *Monitor) BrokerFailed(address string) { m.brokers.fail(address) }

// Receive is raftlog.Options.OnReport. A report that cannot be decoded counts as none.
func (m *Monitor) Receive(node string, encoded []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.mu.reports[node]
	if !bytes.Equal(r.encoded, encoded) {
		r = report{encoded: encoded}
		if json.Unmarshal(encoded, &r.rows) != nil || !r.rows.has(node) {
			return
		}
	}
	r.at = time.Now()
	m.mu.reports[node] = r
	switch own, known := r.rows[node], m.recordLocked(node); {
	case own.Stopping: // so an operator can end a probation with a restart
		*known = record{}
	case known.process == "":
		*known = record{process: own.Process, failing: true, excused: true}
	case known.process != own.Process: // it may have restarted between two evaluations
		known.process, known.failing = own.Process, true
	}
}

func (m *Monitor) recordLocked(node string) *record {
	if m.mu.records[node] == nil {
		m.mu.records[node] = &record{}
	}
	return m.mu.records[node]
}

// Stopping tells the other nodes that this one shuts down on purpose.
func (m *Monitor) Stopping() {
	m.mu.Lock()
	m.mu.stopping = true
	m.mu.Unlock()
	m.publish(nil)
}

// IsStopping reports whether a node has announced its shutdown. View shows that only a ping later.
func (m *Monitor) IsStopping(node string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.reports[node].rows[node].Stopping
}

// Run evaluates the matrix until ctx is done.
func (m *Monitor) Run(ctx context.Context) {
	defer m.brokers.running.Wait()
	for ctx.Err() == nil {
		m.evaluate(ctx)
		wait.Sleep(ctx, m.Log.PingInterval())
	}
}

func (m *Monitor) evaluate(ctx context.Context) {
	snapshot, before := m.Catalog(), m.View().Own()
	var others []string
	for _, n := range snapshot.Nodes {
		if n.Name != m.Node {
			others = append(others, n.Name)
			m.Log.Connect(n.Name)
		}
	}
	heard, all := m.rows(others)
	own := m.ownRow(ctx, others, all)
	own.Lossy, own.Shaky = m.measureLinks(others)
	m.measureDisks(&own, all)
	all[m.Node] = own
	e := m.gather(all, snapshot)
	v := &View{self: m.Node, matrix: all, unreached: m.longUnreached(all), verdicts: judge(e), write: m.speed.recent()}
	m.holdQuarantine(v, before)
	own.Level = v.Own().Level
	all[m.Node] = own
	m.view.Store(v)

	sent := matrix{m.Node: own}
	for _, broken := range heard.edges(func(r row) []string { return r.Unreached }) {
		sent[broken.to] = heard[broken.to]
	}
	m.publish(sent)
	if now := v.Own(); now != before && now.Level == Working {
		m.Logger.Info("node takes work again")
	} else if now != before {
		m.Logger.Warn("node gives up its work", "reason", now.Text, "ready", !now.Quarantined())
	}
}

// holdQuarantine keeps this node unready between the failures of an unreliable link.
func (m *Monitor) holdQuarantine(v *View, before Verdict) {
	suspected := slices.ContainsFunc(v.matrix.nodes(), func(node string) bool { return v.matrix.suspect(edge{node, m.Node}) })
	switch unlinked := v.Own().Level == Unlinked; {
	case unlinked && suspected && !v.matrix[m.Node].New:
		m.relapse = relapsePings
	case !unlinked && m.relapse > 0:
		m.relapse--
		v.verdicts[m.Node] = before
	}
}

// rows returns the current rows that other nodes have sent of themselves, and those together with
// the relayed ones.
func (m *Monitor) rows(others []string) (heard, all matrix) {
	m.mu.Lock()
	defer m.mu.Unlock()
	heard, all = matrix{}, matrix{}
	for _, node := range others {
		if r := m.mu.reports[node]; time.Since(r.at) < reportPings*m.Log.PingInterval() && !r.rows[node].Stopping {
			heard[node] = r.rows[node]
			maps.Copy(all, r.rows)
		}
	}
	maps.Copy(all, heard)
	maps.DeleteFunc(all, func(node string, _ row) bool { return !slices.Contains(others, node) })
	return heard, all
}

func (m *Monitor) ownRow(ctx context.Context, others []string, rows matrix) row {
	if !m.Starting() {
		m.joined++
	}
	own := row{Process: m.Log.Process(), Level: m.View().Own().Level, New: m.joined < newPings, HungDisk: m.HungDisk()}
	own.Unreached = filter(others, func(node string) bool { return !m.Log.Peer(node).Responds })
	own.Suspects = m.suspects(others)
	own.LackedCold = m.LackedCold()
	own.LostBrokers, own.ReachedBrokers = m.brokers.update(ctx, rows)
	return own
}

// measureLinks samples the links to the other nodes, and returns the lists of this node's row.
func (m *Monitor) measureLinks(others []string) (lossy, shaky []string) {
	now, qualities := time.Now(), map[string]*quality{}
	for _, node := range others {
		q := cmp.Or(m.qualities[node], &quality{})
		q.observe(now, m.Log.Peer(node))
		qualities[node] = q
	}
	m.qualities = qualities
	return filter(others, func(node string) bool { return qualities[node].lossy(now) }),
		filter(others, func(node string) bool { return qualities[node].shaky() })
}

// measureDisks samples the disk of the log, and sets the fields of this node's row. It adds that row to all.
func (m *Monitor) measureDisks(own *row, all matrix) {
	sample, wrote := m.Log.SampleDisk()
	if wrote {
		m.speed.add(sample)
	}
	own.FullDisk = m.FullDisk()
	own.WriteMillis = m.speed.writeMillis()
	all[m.Node] = *own
	own.SlowDisk = m.speed.judge(time.Now(), all)
	if !wrote && (own.SlowDisk || all.doubtsDisks()) {
		m.Log.ProbeDisk()
	}
}

// suspects updates the records, and returns the nodes that are due a probation. A node that has lost
// the majority blames nobody, because the fault is probably its own.
func (m *Monitor) suspects(others []string) []string {
	silent := filter(others, func(node string) bool { return m.Log.Peer(node).Silent })
	now, inMinority, code := time.Now(), 2*len(silent) > len(others), m.View().Own().Code
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.mu.records, func(node string, _ *record) bool { return node != m.Node && !slices.Contains(others, node) })
	for _, node := range others {
		r := m.recordLocked(node)
		r.observe(now, slices.Contains(silent, node), inMinority || r.process == "")
	}
	m.recordLocked(m.Node).observe(now, code == codes.HungDisk || code == codes.LostBroker, false)
	return filter(slices.Sorted(maps.Keys(m.mu.records)), func(node string) bool { return m.mu.records[node].suspect(now) })
}

// gather selects the faults that have lasted. An unreliable link counts as soon as it breaks again.
func (m *Monitor) gather(all matrix, snapshot *catalog.Snapshot) evidence {
	broken, lost := all.edges(func(r row) []string { return r.Unreached }), all.lostBrokers()
	m.links, m.lost = m.links.next(broken), m.lost.next(lost)
	e := evidence{matrix: all}
	e.broken = filter(broken, func(b edge) bool {
		return m.links[b] > lastingPings || all.suspect(b) && max(all[b.from].Level, all[b.to].Level) > Working
	})
	e.brokers = filter(lost, func(b edge) bool { return m.lost[b] > lastingPings })
	if len(e.broken) > 0 {
		for _, t := range snapshot.WithoutDropped().Tablets {
			if t.Asleep == nil {
				e.groups = append(e.groups, Voters(t))
			}
		}
	}
	return e
}

// longUnreached returns View.Unreached. The time starts again when a node turns out to be alive.
func (m *Monitor) longUnreached(all matrix) []string {
	var silent []edge
	for _, node := range all[m.Node].Unreached {
		if !all.has(node) {
			silent = append(silent, edge{m.Node, node})
		}
	}
	m.silent = m.silent.next(silent)
	return filter(all[m.Node].Unreached, func(node string) bool {
		return max(m.silent[edge{m.Node, node}], m.links[edge{m.Node, node}]) > lastingPings
	})
}

// Voters returns the nodes that vote on a tablet.
func Voters(t *catalog.Tablet) (nodes []string) {
	for _, r := range t.Replicas {
		if r.Voter {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// publish sets the node's report. It holds the lock, so that no evaluation overwrites Stopping.
func (m *Monitor) publish(rows matrix) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.mu.stopping {
		rows = matrix{m.Node: {Stopping: true}}
	}
	encoded, _ := json.Marshal(rows) // a row has only strings and numbers
	m.Log.SetReport(encoded)
}
