//go:build external

package nemesis

import (
	"cmp"
	"flag"
	"maps"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/internal/connector/countertest"
	"nyala/raftlog/wal"
	"nyala/test/internal/rig"
)

var (
	length = flag.Duration("nemesis.for", 0, "how long faults are dealt; 0 means each once")
	seed   = flag.Uint64("nemesis.seed", 0, "draws the faults, their order and their nodes; 0 means any")
	only   = flag.String("nemesis.faults", "", "the faults to deal, separated by commas; all by default, a few with -nemesis.short")
	short  = flag.Bool("nemesis.short", false, "deal only a few faults")
)

const (
	nodesFirst  = 5
	shortFaults = "kill-all,halves,everything"
)

// nemesis is a trial with faults.
type nemesis struct {
	*trial
	rng      *rand.Rand
	network  *network
	wiring   wiring
	clients  *clients
	machines map[*node]condition
	excused  map[*node]bool // its current process has had a failing disk
}

// TestNemesis injects the faults in shuffled rounds, each once per round. At the end, a node is
// permanently lost, and the cluster must repair itself.
func TestNemesis(t *testing.T) {
	t.Parallel()
	names := chosenFaults(t)
	if ranApart(t) {
		return
	}
	n := newNemesis(t)
	n.awaitHealthy()
	n.clients.start()
	n.awaitRead()
	end := time.Now().Add(*length)
	for i := 0; time.Now().Before(end) || *length == 0 && i < len(names); i++ {
		if i%len(names) == 0 {
			n.rng.Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		}
		n.logf("--- %s", names[i%len(names)])
		faults[names[i%len(names)]](n)
		n.repair()
		if n.rng.IntN(3) > 0 { // otherwise the next fault hits a cluster that has not recovered
			n.awaitRead()
		}
	}
	n.logf("--- a node is permanently lost")
	n.awaitStatus("all replicas", checkReplicated)
	n.kill(n.some(1))
	n.checkTables()
	n.clients.checkAnswers()
	n.checkFiles()
}

func chosenFaults(t *testing.T) []string {
	all := slices.Sorted(maps.Keys(faults))
	if *only == "" && !*short {
		return all
	}
	names := strings.Split(cmp.Or(*only, shortFaults), ",")
	for _, name := range names {
		if faults[name] == nil {
			t.Fatalf("there is no fault %q, want some of %s", name, strings.Join(all, ","))
		}
	}
	return names
}

func newNemesis(t *testing.T) *nemesis {
	seed := cmp.Or(*seed, 1+rand.Uint64N(1_000_000))
	t.Logf("seed %d", seed)
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	n := &nemesis{rng: rand.New(rand.NewPCG(seed, 0)), network: newNetwork(), machines: map[*node]condition{}, excused: map[*node]bool{}}
	n.wiring = newWiring(t, n.network)
	n.trial = newTrial(t, binary, n.wiring.testHost(), nodesFirst)
	rig.Check(n, n.cluster.Replace("\nconnectors:", countertest.Table+"    history: 1d\nconnectors:"))
	for _, p := range n.cluster.Nodes {
		rig.Check(n, n.wiring.place(p))
	}
	n.clients, n.tend = &clients{trial: n.trial}, n.supervise
	n.network.name("kafka", n.broker.Addresses()...)
	n.repair()
	return n
}

// repair ends all faults, and starts all stopped nodes.
func (n *nemesis) repair() {
	n.network.repair()
	n.clients.follow(n.cluster.Nodes)
	for _, p := range n.cluster.Nodes {
		n.network.name(p.ID, p.Peer, p.HTTP)
		n.change(p, func(c *condition) { *c = condition{Proxy: n.wiring.proxyAddress()} })
	}
	n.supervise()
	for _, p := range n.cluster.Nodes {
		if p.Running() {
			p.Thaw()
		} else {
			n.start(p)
		}
	}
}

// change changes the machine of a node.
func (n *nemesis) change(p *node, how func(*condition)) {
	c := n.machines[p]
	how(&c)
	n.machines[p], n.excused[p] = c, n.excused[p] || c.Disk.Errno != 0
	rig.Check(n, c.write(conditionFile(n.cluster.Dir, p.ID)))
}

func (n *nemesis) start(p *node) {
	n.excused[p] = n.machines[p].Disk.Errno != 0
	rig.Check(n, p.Start())
}

// hung matches the message of a node whose log timed out. That can happen to any node, if it was
// frozen during a write or the real disk is busy.
var hung = regexp.MustCompile(`the node ends: .*` + wal.ErrDeadline.Error())

// supervise restarts nodes that exited by themselves, as systemd does. Each exit must have a valid
// cause.
func (n *nemesis) supervise() {
	for _, p := range n.cluster.Nodes {
		cause, died := p.Died()
		if !died {
			continue
		}
		if cause != "exit status 1" || !n.excused[p] && !hung.MatchString(p.Tail()) {
			n.Fatalf("%s ended without a reason: %s\n%s", p.ID, cause, p.Tail())
		}
		n.logf("%s ended by itself, and is started again", p.ID)
		n.start(p)
	}
}
