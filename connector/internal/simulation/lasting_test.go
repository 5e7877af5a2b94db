package simulation

// Faults that do not heal, and what the cluster must do despite them.

import (
	"math/bits"
	"slices"
	"testing"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

// TestLastingSimulation adds up faults that nobody repairs, as long as a majority of the nodes stays
// fully connected. service_test.go has its oracle. It takes the flags of TestSimulation, and ends with
// those oracles too.
func TestLastingSimulation(t *testing.T) {
	if testing.Short() {
		t.Skip("a seed takes seconds")
	}
	runSeeds(t, lastingSeeds, simulateLasting)
}

const lastingSteps = 3

// outage is a set of lasting faults.
type outage struct {
	cut      [][2]string // the first node's packets do not arrive, which breaks both directions
	rejected [][2]string // only the first node's connections fail
	dead     []string    // without power
	hung     []string    // the disk of their tablets
	noKafka  []string    // they lack one broker, or all
	full     []string    // their disks are beyond node.disk
	slow     []string    // their syncs take slowSync
}

func (o outage) and(more outage) outage {
	return outage{slices.Concat(o.cut, more.cut), slices.Concat(o.rejected, more.rejected), slices.Concat(o.dead, more.dead),
		slices.Concat(o.hung, more.hung), slices.Concat(o.noKafka, more.noKafka), slices.Concat(o.full, more.full),
		slices.Concat(o.slow, more.slow)}
}

func (o outage) linked(a, b string) bool {
	broken := slices.Concat(o.cut, o.rejected)
	return !slices.Contains(o.dead, a) && !slices.Contains(o.dead, b) &&
		!slices.Contains(broken, [2]string{a, b}) && !slices.Contains(broken, [2]string{b, a})
}

// lasting is a simulation whose faults stay.
type lasting struct {
	*simulation
	outage outage
	beats  []time.Time // when each record of the table beats was produced
	stored int         // the last result of storedBeats
	puts   int
}

// lastingFaults draws each kind of fault for two different nodes.
var lastingFaults = []struct {
	name string
	draw func(l *lasting, a, b string) outage
}{
	{"cut link", func(_ *lasting, a, b string) outage { return outage{cut: [][2]string{{a, b}, {b, a}}} }},
	{"one-way link", func(_ *lasting, a, b string) outage { return outage{cut: [][2]string{{a, b}}} }},
	{"firewall", func(_ *lasting, a, b string) outage { return outage{rejected: [][2]string{{a, b}}} }},
	{"full disk", func(_ *lasting, a, _ string) outage { return outage{full: []string{a}} }},
	{"cut-off zone", func(l *lasting, a, _ string) outage { return outage{cut: pairs(l.IDs(), l.zoneOf(a))} }},
	{"slow disk", func(_ *lasting, a, _ string) outage { return outage{slow: []string{a}} }},
	{"lost node", func(_ *lasting, a, _ string) outage { return outage{dead: []string{a}} }},
	{"lost zone", func(l *lasting, a, _ string) outage { return outage{dead: l.zoneOf(a)} }},
	{"hung disk", func(_ *lasting, a, _ string) outage { return outage{hung: []string{a}} }},
	{"lost broker", func(_ *lasting, a, _ string) outage { return outage{noKafka: []string{a}} }},
	{"closed port", func(l *lasting, a, _ string) outage { return outage{rejected: pairs(l.IDs(), []string{a})} }},
	{"cut between zones", func(l *lasting, a, b string) outage { return outage{cut: pairs(l.zoneOf(a), l.zoneOf(b))} }},
}

// pairs lists the links into a set of nodes from the others.
func pairs(from, to []string) (all [][2]string) {
	for _, a := range from {
		for _, b := range to {
			if !slices.Contains(to, a) {
				all = append(all, [2]string{a, b})
			}
		}
	}
	return all
}

func (l *lasting) zoneOf(id string) (ids []string) {
	rack := l.Config.Cluster.Nodes[slices.Index(l.IDs(), id)].Rack
	for _, n := range l.Config.Cluster.Nodes {
		if n.ID == id || rack != "" && n.Rack == rack {
			ids = append(ids, n.ID)
		}
	}
	return ids
}

func simulateLasting(t *testing.T, seed uint64) {
	size := [][2]int{{3, 3}, {6, 3}, {5, 3}, {3, 3}, {5, 5}, {6, 3}, {4, 3}}[seed%7]
	l := &lasting{simulation: newSimulationOf(t, seed, size[0], size[1])}
	l.Timings.Heartbeat = 0 // the bounds are those of the default
	l.Config.Cluster.Disks = map[string][]string{}
	for _, id := range l.IDs() {
		l.Config.Cluster.Disks[id] = []string{"data/" + id, "disk"}
	}
	if seed%5 == 1 {
		l.Secure(clustertest.Enforced)
	}
	l.prepareService()
	defer l.end()
	defer l.watchNodes()()
	l.ShortenRebalances()
	l.StartAll()
	l.awaitCalm("n1")
	l.awaitRacks()
	l.restartUnderPuts()
	for step := range lastingSteps {
		l.phase(step, 0)
		l.produceSome()
		l.pause(10 * time.Second)
		l.phase(step, 1)
		l.addFault()
		l.checkService()
		l.checkDisks()
		l.checkSeen()
		l.checkMarks()
	}
	for _, link := range l.outage.rejected {
		l.Firewall(link[0], link[1], false)
	}
	l.freeDisks()
	l.endFaults()
	l.checkEnd()
}

// addFault adds a fault that the cluster must tolerate, if it finds one.
func (l *lasting) addFault() {
	for range 100 {
		f, a, b := lastingFaults[l.Rand.IntN(len(lastingFaults))], l.anyNode(), l.anyNode()
		if more := f.draw(l, a, b); a != b && l.Nodes[a] != nil && l.tolerates(l.outage.and(more)) {
			l.note("%s: %+v", f.name, more)
			l.Happened(f.name)
			l.outage = l.outage.and(more)
			l.inject(more)
			return
		}
	}
}

func (l *lasting) inject(o outage) {
	l.sickenDisks(o)
	for _, link := range o.cut {
		l.block(link[0], link[1])
	}
	for _, link := range o.rejected {
		l.Firewall(link[0], link[1], true)
	}
	for _, id := range o.dead {
		l.Isolate(id, true)
		l.crash(id)
	}
	for _, id := range o.hung {
		if d := l.Disks[id]; d.Hang == nil {
			d.HangDirectory("disk")
		}
	}
	for _, id := range o.noKafka {
		if broker := l.Rand.IntN(simBrokers + 1); broker < simBrokers {
			l.Wires[id].Reject(l.Broker.ListenAddrs()[broker])
		} else {
			l.Wires[id].Stall(true)
		}
	}
}

// tolerates reports whether a majority of the nodes is intact and fully connected, and includes a
// quorum of every tablet. Without that quorum, no design could serve.
func (l *lasting) tolerates(o outage) bool {
	for set := range uint(1) << len(l.IDs()) {
		if 2*bits.OnesCount(set) <= len(l.IDs()) {
			continue
		}
		var nodes []string
		for i, id := range l.IDs() {
			if set&(1<<i) != 0 {
				nodes = append(nodes, id)
			}
		}
		if o.spares(nodes) && l.haveQuorums(nodes) {
			return true
		}
	}
	return false
}

// spares reports whether some nodes have no fault, and reach each other.
func (o outage) spares(nodes []string) bool {
	return !slices.ContainsFunc(nodes, func(a string) bool {
		return slices.Contains(slices.Concat(o.hung, o.noKafka, o.full, o.slow), a) ||
			slices.ContainsFunc(nodes, func(b string) bool { return !o.linked(a, b) })
	})
}

func (l *lasting) haveQuorums(nodes []string) bool {
	for _, id := range nodes { // the catalog of one may be stale
		for _, t := range l.Nodes[id].Catalog.Snapshot().WithoutDropped().Tablets {
			if !t.HasQuorum(func(m catalog.Member) bool { return slices.Contains(nodes, m.Node) }) {
				return false
			}
		}
	}
	return true
}
