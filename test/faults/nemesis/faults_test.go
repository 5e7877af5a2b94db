//go:build external

package nemesis

import (
	"context"
	"net/http"
	"os"
	"syscall"
	"time"

	"nyala/store/vfs"
	"nyala/test/internal/rig"
)

// faults lists all faults that the nemesis injects. Each is repaired by the time its function
// returns.
var faults = map[string]func(*nemesis){
	"kill-one":     lasting(func(n *nemesis) { n.kill(n.some(1)) }),
	"kill-two":     lasting(func(n *nemesis) { n.kill(n.some(2)) }),
	"kill-all":     func(n *nemesis) { n.kill(n.cluster.Nodes) },
	"freeze-one":   lasting(func(n *nemesis) { n.freeze(n.some(1)) }),
	"freeze-two":   lasting(func(n *nemesis) { n.freeze(n.some(2)) }),
	"freeze-all":   lasting(func(n *nemesis) { n.freeze(n.cluster.Nodes) }),
	"halves":       lasting((*nemesis).halves),
	"ring":         lasting((*nemesis).ring),
	"one-way":      lasting(func(n *nemesis) { n.oneWay(link{blocked: true}) }),
	"firewall":     lasting(func(n *nemesis) { n.oneWay(link{walled: true}) }),
	"delay":        lasting((*nemesis).delay),
	"slow-disk":    lasting((*nemesis).slowDisk),
	"hung-disk":    lasting((*nemesis).hungDisk),
	"failing-disk": lasting((*nemesis).failingDisk),
	"full-disk":    lasting((*nemesis).fullDisk),
	"clocks":       lasting((*nemesis).clocks),
	"lost-disk":    (*nemesis).loseDisk,
	"away":         (*nemesis).stayAway,
	"cut-off":      (*nemesis).isolate,
	"drain":        (*nemesis).drain,
	"replace":      (*nemesis).replace,
	"resize":       (*nemesis).resize,
	"restart":      (*nemesis).restart,
	"everything":   (*nemesis).everything,
}

// lasting makes a fault outlast an election. It often also outlasts a node's disk timeout and
// Kafka's session timeout.
func lasting(begin func(*nemesis)) func(*nemesis) {
	return func(n *nemesis) {
		begin(n)
		n.pass(n.between(4*time.Second, 14*time.Second))
	}
}

func (n *nemesis) between(least, most time.Duration) time.Duration {
	return (least + time.Duration(n.rng.Int64N(int64(most-least)))).Round(time.Millisecond)
}

func oneOf[T any](n *nemesis, choices ...T) T { return choices[n.rng.IntN(len(choices))] }

// some picks random nodes.
func (n *nemesis) some(count int) (nodes []*node) {
	for _, i := range n.rng.Perm(len(n.cluster.Nodes))[:count] {
		nodes = append(nodes, n.cluster.Nodes[i])
	}
	return nodes
}

func ids(nodes []*node) (list []string) {
	for _, p := range nodes {
		list = append(list, p.ID)
	}
	return list
}

func (n *nemesis) kill(nodes []*node) {
	n.logf("kill -9 %v", ids(nodes))
	for _, p := range nodes {
		p.Kill()
	}
}

func (n *nemesis) freeze(nodes []*node) {
	n.logf("SIGSTOP %v", ids(nodes))
	for _, p := range nodes {
		if p.Running() {
			p.Freeze()
		}
	}
}

// link sets all links from one set of nodes to another.
func (n *nemesis) link(from, to []string, l link) {
	for _, a := range from {
		for _, b := range to {
			n.network.set(a, b, l)
		}
	}
}

// halves splits the cluster in two. Kafka stays reachable for both halves, or for the larger one.
func (n *nemesis) halves() {
	all := ids(n.some(len(n.cluster.Nodes)))
	few, many := all[:len(all)/2], append(all[len(all)/2:], oneOf(n, nil, []string{"kafka"})...)
	n.logf("%v are apart from %v", few, many)
	n.link(few, many, link{blocked: true})
	n.link(many, few, link{blocked: true})
}

// ring lets each node reach its two neighbors only.
func (n *nemesis) ring() {
	all := ids(n.some(len(n.cluster.Nodes)))
	n.logf("the ring is %v", all)
	for i, from := range all {
		for step := 2; step < len(all)-1; step++ {
			n.network.set(from, all[(i+step)%len(all)], link{blocked: true})
		}
	}
}

// oneWay disturbs the links from one node, or those to it.
func (n *nemesis) oneWay(l link) {
	from, to := ids(n.some(1)), ids(n.cluster.Nodes)
	if n.rng.IntN(2) == 0 {
		from, to = to, from
	}
	n.logf("from %v to %v: %+v", from, to, l)
	n.link(from, to, l)
}

// delay adds latency between all nodes, and much more for one of them. It may also drop packets.
func (n *nemesis) delay() {
	all := ids(n.cluster.Nodes)
	n.link(all, all, link{delay: n.between(10*time.Millisecond, 100*time.Millisecond), loss: oneOf(n, 0, 0.05)})
	n.oneWay(link{delay: n.between(200*time.Millisecond, 2*time.Second)})
}

func (n *nemesis) disk(f diskFault) {
	p := n.some(1)[0]
	n.logf("the disk of %s: %+v", p.ID, f)
	n.change(p, func(c *condition) { c.Disk = f })
}

func (n *nemesis) slowDisk() {
	n.disk(diskFault{Op: vfs.OpSync, Delay: n.between(200*time.Millisecond, 2*time.Second)})
}

func (n *nemesis) hungDisk() {
	n.disk(diskFault{Op: oneOf(n, vfs.OpSync, vfs.OpWrite, ""), Hangs: true})
}

func (n *nemesis) failingDisk() {
	n.disk(diskFault{Op: oneOf(n, vfs.OpSync, vfs.OpWrite, ""), Path: oneOf(n, "", "*.wal", "*.parquet", "manifest*"), Errno: syscall.EIO})
}

func (n *nemesis) fullDisk() { n.disk(diskFault{Op: vfs.OpWrite, Errno: syscall.ENOSPC}) }

func (n *nemesis) clocks() {
	two := n.some(2)
	n.logf("the clock of %s is an hour ahead, that of %s an hour behind", two[0].ID, two[1].ID)
	n.change(two[0], func(c *condition) { c.Clock = time.Hour })
	n.change(two[1], func(c *condition) { c.Clock = -time.Hour })
}

// loseDisk first waits for full replication, because only the loss of a minority is tolerated.
func (n *nemesis) loseDisk() {
	n.awaitHealthy()
	n.awaitStatus("all replicas", checkReplicated)
	one := n.some(1)
	n.kill(one)
	rig.Check(n, os.RemoveAll(one[0].Data))
}

// stayAway brings a node back at about the time when its replicas are re-replicated.
func (n *nemesis) stayAway() {
	oneOf(n, n.kill, n.freeze)(n.some(1))
	n.pass(n.between(32*time.Second, 40*time.Second))
}

// isolate isolates a node from everything but Kafka. The others must still read all partitions.
func (n *nemesis) isolate() {
	n.awaitHealthy()
	n.awaitStatus("all replicas", checkReplicated)
	one, all := []string{oneOf(n, n.cluster.Nodes[1:]...).ID}, ids(n.cluster.Nodes) // the test queries the first node
	l := oneOf(n, link{blocked: true}, link{walled: true})
	n.logf("from %v: %+v", one, l)
	n.link(one, all, l)
	n.pass(time.Second)
	n.awaitRead()
}

func (n *nemesis) operate(args ...string) {
	n.Helper()
	n.awaitHealthy()
	n.logf("nyala %v", args)
	n.nyala(args...)
}

func (n *nemesis) drain() {
	id := n.some(1)[0].ID
	n.operate("node", "drain", id, "--wait")
	n.operate("node", "undrain", id)
}

// restart performs a rolling restart of the running nodes.
func (n *nemesis) restart() {
	n.awaitHealthy()
	for _, p := range n.running() {
		rig.Check(n, p.Stop())
		n.start(p)
		n.awaitHealthy()
	}
}

func (n *nemesis) add() *node {
	n.awaitHealthy()
	p, err := n.cluster.Add()
	rig.Check(n, err)
	rig.Check(n, n.wiring.place(p))
	n.logf("%s is added", p.ID)
	n.operate("node", "add", p.ID, "--peer", p.Peer, "--http", p.HTTP)
	n.repair()
	n.await(p.ID, func(ctx context.Context) error {
		answer, err := p.Client().Do(ctx, http.MethodGet, "/ready", nil, nil)
		if err != nil {
			return err
		}
		return answer.Body.Close()
	})
	return p
}

func (n *nemesis) replace() {
	old := n.some(1)[0]
	n.operate("node", "replace", old.ID, n.add().ID, "--yes")
	rig.Check(n, n.cluster.TakeOut(old))
}

// resize adds a node, and removes one the next time.
func (n *nemesis) resize() {
	if len(n.cluster.Nodes) == nodesFirst {
		n.add()
		return
	}
	old := n.some(1)[0]
	n.operate("node", "remove", old.ID, "--yes")
	rig.Check(n, n.cluster.TakeOut(old))
}

// everything injects a fault of each kind while replicas are moving.
func (n *nemesis) everything() {
	drained := n.some(1)[0].ID
	n.operate("node", "drain", drained)
	pile := []func(){
		n.clocks, n.delay, oneOf(n, n.halves, n.ring), oneOf(n, n.slowDisk, n.hungDisk), oneOf(n, n.failingDisk, n.fullDisk),
		func() { n.kill(n.some(1)) }, func() { n.freeze(n.some(1)) },
	}
	for _, i := range n.rng.Perm(len(pile)) {
		pile[i]()
		n.pass(n.between(0, 2*time.Second))
	}
	n.pass(5 * time.Second)
	n.repair()
	n.operate("node", "undrain", drained)
}
