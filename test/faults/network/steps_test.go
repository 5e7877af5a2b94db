//go:build external && linux

package network

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"nyala/test/internal/rig"
)

func damagedPackets(c *cluster) {
	c.damage()
	c.observe(20 * sec)
	if c.logged(": crc ") == 0 {
		c.t.Error("no node has logged a wrong checksum")
	}
}

// distance is a round-trip time that is long compared with a request's CPU time and syncs.
const distance = 60 * time.Millisecond

func roundTrips(c *cluster) {
	c.load.end()
	c.apply("tables: [" + table("one", 1) + "]")
	c.separate(distance)
	c.awaitHealthy()
	leader, sequence := c.leaderOf("one"), 0
	write := func(n id, query string) error {
		_, err := c.request(n, rowsPath("one")+query, row{ID: 1}.String(), requestTimeout)
		return err
	}
	plain := func(n id) error { return write(n, "") }
	sourced := func(n id) error {
		sequence++
		return write(n, fmt.Sprint("?source=s&sequence=", sequence))
	}
	read := func(n id) error {
		_, err := c.get(n, "one", 1)
		return err
	}
	for _, m := range []struct {
		name    string
		request func(id) error
		node    id
		want    int
	}{
		{"a put on the leader", plain, leader, 1},
		{"a put on a follower", plain, leader%3 + 1, 2},
		{"a put with a source on the leader", sourced, leader, 4},
		{"a get on the leader", read, leader, 1},
		{"a get on a follower", read, leader%3 + 1, 1},
	} {
		var trips []float64
		for range 16 {
			began := time.Now()
			rig.Check(c.t, m.request(m.node))
			trips = append(trips, float64(time.Since(began))/float64(distance))
		}
		slices.Sort(trips)
		median := trips[len(trips)/2]
		c.t.Logf("%s: %.1f round trips", m.name, median)
		if median < 1 || int(median) > m.want {
			c.t.Errorf("%s: want %d", m.name, m.want)
		}
	}
}

func parseID(name string) id { return id(name[1] - '0') }

func (c *cluster) leaderOf(table string) id {
	for _, t := range c.status(n1).Tablets {
		if t.Table == table && t.Leader != "" {
			return parseID(t.Leader)
		}
	}
	c.t.Fatalf("%s has no leader", table)
	return 0
}

const bulkRows = 3000

// writeBulk writes 6 MB through n1.
func (c *cluster) writeBulk() {
	var body strings.Builder
	for key := range bulkRows {
		body.WriteString(row{key, 1, padding(2000)}.String())
	}
	if _, err := c.request(n1, rowsPath("bulk"), body.String(), time.Minute); err != nil {
		c.t.Errorf("the bulk write: %v", err)
	}
}

// copyOverDistance replaces the disk of a distant node.
func copyOverDistance(c *cluster) {
	c.apply("tables: [" + table("bulk", 1) + "]")
	c.writeBulk()
	c.startFlushes()
	c.separate(distance)
	c.observe(5*sec, serve(0))
	c.kill(n3)
	c.wipe(n3)
	c.start(n3)
	c.during(func() {
		time.Sleep(15 * sec)
		c.awaitHealthy()
	}, serve(8*sec, n1, n2))
	if rows, err := c.scan(n3, "bulk"); len(rows) != bulkRows {
		c.t.Errorf("got %d rows, want %d: %v", len(rows), bulkRows, err)
	}
}

// thinLink saturates the link of n2, which must not pass for a dead one.
func thinLink(c *cluster) {
	c.apply("tables: [" + table("bulk", 3) + "]")
	c.throttle(n2, 4_000_000)
	c.load.requests.Go(c.writeBulk)
}

// newAddress ends when the DNS caches of both peers expire.
func newAddress(c *cluster) {
	c.reschedule(n2, n1, n3)
	c.observe(10*sec, serve(3*sec, n1, n3))
	c.net.clear()
}

// firstResolverDead restarts a node while each lookup takes 5 s.
func firstResolverDead(c *cluster) {
	for _, n := range c.members {
		c.net.add(hubPort(n, dnsPort))
	}
	c.stop(n2)
	c.start(n2)
}

// dnsDown breaks all connections between the nodes while no name resolves.
func dnsDown(c *cluster) {
	c.net.add(func(p *packet) bool { return p.target.Port() == dnsPort })
	c.observe(5*sec, serve(0))
	c.blackOut(6 * sec)
}

// logDiskHangs ends with a restart, because a node may exit when its log does not sync.
func logDiskHangs(c *cluster) {
	c.freezeVolume()
	c.observe(45*sec, serve(8*sec, n2, n3), readyServe(30*sec), ingests, names(n3, "n1"))
	c.endFaults()
	c.kill(n1)
}

func tabletDiskHangs(c *cluster) {
	c.freezeVolume()
	c.startFlushes()
}

// stderrBlocks restarts n3, which n2 logs.
func stderrBlocks(c *cluster) {
	c.blockStderr(n2)
	c.stop(n3)
	c.start(n3)
}
