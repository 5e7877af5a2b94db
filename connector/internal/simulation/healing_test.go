package simulation

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

// TestHealingSimulation is TestSimulation with five or seven nodes that join and leave, so that
// faults hit moving replicas. It takes the same flags.
func TestHealingSimulation(t *testing.T) {
	if testing.Short() {
		t.Skip("a seed takes seconds")
	}
	runSeeds(t, healingSeeds, simulateHealing)
}

const (
	healingSteps   = 8
	healingNodes   = 9 // that a seed may use; ids have one digit
	simRepairAfter = 30 * time.Second
)

// healing is a simulation with an operator. n1 is never removed, since the oracles query it.
type healing struct {
	*simulation
	spare   []configs.ClusterNode // machines that are in no file yet
	leaving []string              // nodes that are removed as soon as they have no replicas
	unwatch func()
}

func simulateHealing(t *testing.T, seed uint64) {
	nodes, replicas := 5, 3
	if seed%2 == 0 {
		nodes = 7
	}
	if seed%8 == 0 {
		replicas = 5
	}
	h := &healing{simulation: newSimulationOf(t, seed, healingNodes, replicas)}
	cluster := &h.Config.Cluster
	cluster.RepairAfter, cluster.Nodes, h.spare = simRepairAfter, cluster.Nodes[:nodes], cluster.Nodes[nodes:]
	h.healing, h.DNS = true, &clustertest.DNS{}
	h.prepareOrders()
	h.prepareAccess()
	if isCold(seed) { // the seed's moves then meet purges and cold: none
		h.prepareErasures()
		h.prepareApplies()
		h.prepareAlters()
		h.prepareCold()
	}
	defer h.end()
	h.unwatch = h.watchNodes()
	defer func() { h.unwatch() }()
	h.StartAll()
	h.awaitCalm("n1")
	h.Seeds = replicas // from their next start, nodes know the rest only from the catalog
	if seed%3 == 2 {
		h.DNS.Set(time.Second, nil) // dials then use the last addresses
	}
	changes := []func(id string){h.stayAway, h.lose, h.drain, h.undrain, h.add, h.replace, h.remove}
	for step := range healingSteps {
		h.phase(step, 0)
		h.produceSome()
		h.useOrders()
		h.phase(step, 1)
		if h.Rand.IntN(2) == 0 {
			h.healthyAgain() // otherwise most commands would find no quorum
		}
		h.phase(step, 2)
		changes[h.Rand.IntN(len(changes))](h.anyNode())
		h.pause(2 * time.Second)
		if step == healingSteps-1 {
			h.drainSleeper()
		}
		h.phase(step, 3)
		h.disturb()
		h.phase(step, 4)
		h.useErasures()
		h.useCold(step)
		h.checkStep(step)
		_ = h.removeLeaving() // it is retried
	}
	h.endFaults()
	h.await(time.Now().Add(endLimit), func() error { return cmp.Or(h.undrainAll(), h.removeLeaving(), h.atRest()) })
	h.finishSettings()
	h.await(time.Now().Add(endLimit), h.atRest)
	h.checkEnd()
}

// ask sends n1 a command about a node. During faults it may fail, or take effect later.
func (h *healing) ask(event, method, path string, query url.Values) error {
	if h.Nodes["n1"] == nil {
		return errors.New("n1 is down")
	}
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	client := h.AsAdmin("n1", true)
	answer, err := client.Do(ctx, method, "/api/v1/nodes/"+path, query, nil)
	if err != nil {
		return err
	}
	h.note("%s %s %s", method, path, query.Encode())
	h.Happened(event)
	return answer.Body.Close()
}

// stayAway restarts a node at about the time when its replicas are reassigned.
func (h *healing) stayAway(id string) {
	h.note("%s stays away", id)
	h.Happened("away")
	if h.Rand.IntN(2) == 0 {
		h.crash(id)
	} else {
		h.Isolate(id, true)
	}
	time.Sleep(simRepairAfter)
	h.produceSome()
	h.pause(10 * time.Second)
}

// lose keeps a node down until others have all its replicas, without operator help.
func (h *healing) lose(id string) {
	if !h.canSpare(id) || !h.healthyAgain() {
		return
	}
	h.note("%s is lost", id)
	member := h.Nodes[id].Member()
	h.crash(id)
	h.produceSome()
	h.await(time.Now().Add(endLimit), func() error {
		h.tendStopped()
		for _, other := range h.IDs() {
			if other != id && (h.Nodes[other] == nil || !h.online && h.Configs[other] != h.newest) {
				h.renew(other, true)
			}
		}
		if err := h.undrainAll(); err != nil {
			return err
		}
		if left := h.view().WithoutDropped().ReplicasOn(member); len(left) > 0 {
			return fmt.Errorf("%s is lost, and still has %+v: %+v", id, left[0], h.Nodes["n1"].Cluster.Status(context.Background()).Healing)
		}
		return nil
	})
	h.Happened("repaired")
}

func (h *healing) view() *catalog.Snapshot { return h.Nodes["n1"].Catalog.Snapshot() }

// canSpare reports whether enough nodes remain without this one.
func (h *healing) canSpare(id string) bool {
	return id != "n1" && !slices.Contains(h.leaving, id) && len(h.IDs())-len(h.leaving) > h.Config.Cluster.Replicas
}

func (h *healing) drain(id string) { _ = h.ask("drained", http.MethodPost, id+"/drain", nil) }

// undrain cancels a drain while replicas are moving.
func (h *healing) undrain(id string) {
	h.drain(id)
	h.pause(2 * time.Second)
	_ = h.ask("undrained", http.MethodPost, id+"/undrain", nil)
}

func (h *healing) undrainAll() (err error) {
	for _, n := range h.view().Nodes {
		if n.State == catalog.NodeDraining && !slices.Contains(h.leaving, n.Name) {
			err = errors.Join(err, h.ask("undrained", http.MethodPost, n.Name+"/undrain", nil))
		}
	}
	return err
}

// setNodes changes the file. Nodes read it at their next start.
func (h *healing) setNodes(nodes []configs.ClusterNode) {
	h.unwatch()
	synctest.Wait() // the witness reads the list
	first, newest := *h.Config, *cmp.Or(h.newest, h.Config)
	first.Cluster.Nodes, newest.Cluster.Nodes = nodes, nodes
	h.Config, h.newest = &first, &newest
	h.unwatch = h.watchNodes()
}

// add does what nyala node add does, and starts the node. No other is restarted, and some may be down.
func (h *healing) add(string) {
	added := func() bool { return h.Nodes["n1"] != nil && h.Add("n1", h.spare[0]) == nil }
	if len(h.spare) == 0 || !added() && !(h.healthyAgain() && added()) {
		return
	}
	id := h.spare[0].ID
	h.note("%s is added", id)
	h.Happened("added")
	h.setNodes(slices.Concat(h.Config.Cluster.Nodes, h.spare[:1]))
	h.spare = h.spare[1:]
	h.renew(id, false)
	time.Sleep(5 * time.Second)
}

func (h *healing) replace(id string) {
	if len(h.spare) == 0 || !h.canSpare(id) {
		return
	}
	by := h.spare[0].ID
	h.add("")
	if h.ask("replaced", http.MethodPost, id+"/replace", url.Values{"by": {by}}) == nil {
		h.leaving = append(h.leaving, id)
	}
}

func (h *healing) remove(id string) {
	if h.canSpare(id) {
		h.leaving = append(h.leaving, id)
		h.drain(id)
	}
}

// removeLeaving does what nyala node remove does, without waiting. The error says what remains.
func (h *healing) removeLeaving() (left error) {
	if h.Nodes["n1"] == nil {
		return errors.New("n1 is down")
	}
	for _, id := range slices.Clone(h.leaving) {
		if n, ok := h.view().Node(id); ok && n.State != catalog.NodeDraining {
			h.drain(id)
		}
		err := h.ask("removed", http.MethodDelete, id, nil)
		if !h.view().WasRemoved(id) {
			left = fmt.Errorf("%s is not removed: %v; %v", id, err, h.atRest())
			continue
		}
		h.crash(id)
		h.leaving = slices.DeleteFunc(h.leaving, func(other string) bool { return other == id })
		h.setNodes(slices.DeleteFunc(slices.Clone(h.Config.Cluster.Nodes), func(n configs.ClusterNode) bool { return n.ID == id }))
	}
	return left
}

// atRest checks that all nodes are in the catalog, and that nothing is left to re-replicate or
// rebalance.
func (h *healing) atRest() error {
	view := h.view()
	for id, n := range h.Nodes {
		if known, ok := view.Node(id); !ok || known.Member() != n.Member() {
			return fmt.Errorf("%s has not joined", id)
		}
	}
	for _, t := range view.WithoutDropped().Tablets {
		if slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return !r.Voter || r.Leaving }) {
			return fmt.Errorf("replicas still change: %+v%s", t, h.describeGroup(t.ID))
		}
	}
	if next := catalog.Heal(view, catalog.Presence{RepairAfter: simRepairAfter}); len(next.Commands)+len(next.Waits) > 0 {
		return fmt.Errorf("the cluster is not at rest: %+v", next)
	}
	return nil
}

func (h *healing) describeGroup(tablet catalog.TabletID) (text string) {
	for _, id := range slices.Sorted(maps.Keys(h.Nodes)) {
		if g := h.Nodes[id].Replicas.Group(tablet); g != nil {
			text += fmt.Sprintf("\n%s: %+v of %v", id, g.Status(), g.Members())
		}
	}
	return text
}

var idleFor = flag.Duration("idle.for", 6*time.Minute, "how long TestIdleCluster has nothing to do; the default is just over repair_after")

// TestIdleCluster: in an idle cluster of three, no replica moves and no election happens.
func TestIdleCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("simulates minutes of heartbeats")
	}
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.Net.SetLatency(0, 2*time.Millisecond)
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 500)
		c.Await("n1", 500)
		c.AwaitHealthy("n1")
		time.Sleep(30 * time.Second) // leaders are rebalanced
		groups := func() (text string) {
			for _, tablet := range c.Nodes["n1"].Catalog.Snapshot().Tablets {
				for _, r := range tablet.Replicas {
					s := c.Nodes[r.Node].Replicas.Group(tablet.ID).Status()
					text += fmt.Sprintf("tablet %d on %s: members of entry %d, term %d of %s\n", tablet.ID, r.Node, tablet.MembersIndex,
						s.Term, s.Leader)
				}
			}
			return text
		}
		before := groups()
		time.Sleep(*idleFor)
		if after := groups(); after != before {
			t.Errorf("before:\n%safter %s:\n%s", before, *idleFor, after)
		}
	})
}
