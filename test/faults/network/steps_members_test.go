//go:build external && linux

package network

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

// zoneReturns creates a table while zone c is down, and loses zone b after c has returned.
func zoneReturns(c *cluster) {
	c.powerOff(n3, n6)
	c.observe(35*sec, serve(8*sec), ingests)
	c.apply("tables: [" + table("today", 6) + "]")
	c.repair()
	settling.Await(c.t, "the replicas to spread", c.spread)
	c.powerOff(n2, n5)
}

// spread requires that each tablet has one replica in each zone.
func (c *cluster) spread() error {
	s := c.status(n1)
	if !s.Healthy || s.Healing.Changing > 0 {
		return fmt.Errorf("%d tablets are changing: %s", s.Healing.Changing, s.Headline)
	}
	for _, t := range s.Tablets {
		var zones []byte
		for _, r := range t.Replicas {
			zones = append(zones, c.racks[parseID(r.Node)-1])
		}
		slices.Sort(zones)
		if string(zones) != "abc" {
			return fmt.Errorf("tablet %s of %s is in the zones %s", t.ID, t.Table, zones)
		}
	}
	return nil
}

func allTabletsLed(w *window) error {
	for _, t := range w.statuses[n1].Tablets {
		if t.Leader == "" && !t.Asleep {
			return fmt.Errorf("tablet %s of %s has no leader", t.ID, t.Table)
		}
	}
	return nil
}

// quorumLost recovers from a survivor that had fallen behind. Only the puts that it missed are lost.
func quorumLost(c *cluster) {
	permitLoss := c.load.mark()
	time.Sleep(2 * sec)
	c.net.add(peersOf(n3))
	time.Sleep(5 * sec)
	c.powerOff(n1, n2)
	c.observe(40*sec, unready(0, n3), names(n3, "quorum", "n1", "n2"))
	permitLoss()
	time.Sleep(requestTimeout) // for the gets that expect more
	c.command(n3, "unsafe", "recover", "n1", "n2", "--yes")
	c.wipe(n1)
	c.wipe(n2)
}

// recoveryOnTheWrongSide tries to recover on a node that is only cut off.
func recoveryOnTheWrongSide(c *cluster) {
	c.net.add(peersOf(n3))
	c.observe(40*sec, names(n3, "cut off"))
	if out, err := c.tryCommand(n3, "unsafe", "recover", "n1", "n2", "--yes"); err == nil || !strings.Contains(out, "consumer group") {
		c.t.Fatalf("want a rejection that names the consumer group, got %v:\n%s", err, out)
	}
}

// joinByReload replaces a lost node of three, so a restart of another would lose the quorum.
func joinByReload(c *cluster) {
	c.powerOff(n3)
	time.Sleep(8 * sec)
	c.during(func() {
		c.members = append(c.members, n4)
		c.configure()
		for _, n := range c.running() {
			c.processes[n].Load().Signal(syscall.SIGHUP)
		}
		c.start(n4)
		c.awaitReady(n4)
		c.remove(n3)
	}, serve(0, n1, n2))
}

// joinByCommand does the same with nyala node add.
func joinByCommand(c *cluster) {
	c.powerOff(n3)
	time.Sleep(8 * sec)
	c.during(func() {
		c.add(n4)
		c.remove(n3)
	}, serve(0, n1, n2))
}

// growAndShrink doubles the cluster, waits until the new nodes have replicas, and removes them.
func growAndShrink(c *cluster) {
	c.during(func() {
		for n := n4; n <= n6; n++ {
			c.add(n)
		}
		settling.Await(c.t, "replicas on each node", c.allHaveReplicas)
		for n := n4; n <= n6; n++ {
			c.remove(n)
		}
	}, serve(0), noGetFails)
}

func (c *cluster) allHaveReplicas() error {
	s := c.status(n1)
	if !s.Healthy || s.Healing.Changing > 0 || slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.Replicas < 2 }) {
		return fmt.Errorf("the replicas are not balanced: %+v: %s", s.Healing, s.Headline)
	}
	return nil
}

func (c *cluster) awaitReady(n id) {
	c.t.Helper()
	rig.Wait{Timeout: 60 * sec, Every: time.Second}.Await(c.t, "a ready node", func() error { return c.load.probe(n) })
}

// add joins a node with nyala node add. The running nodes do not read the file again.
func (c *cluster) add(n id) {
	c.members = append(c.members, n)
	c.configure()
	if c.tls {
		c.command(n1, "access", "cert", n.String(), "--config", "nyala.yaml")
	}
	host := c.net.name(n)
	c.command(n1, "node", "add", n.String(), "--peer", fmt.Sprint(host, ":", peerPort), "--http", fmt.Sprint(host, ":", httpPort))
	c.start(n)
	c.awaitReady(n)
}

// remove first directs the clients elsewhere, because a removed node exits.
func (c *cluster) remove(n id) {
	if p := c.processes[n].Swap(nil); p != nil {
		c.t.Cleanup(p.Kill)
		time.Sleep(sec)
	}
	c.command(n1, "node", "remove", n.String(), "--yes")
	c.members = slices.DeleteFunc(c.members, func(m id) bool { return m == n })
}
