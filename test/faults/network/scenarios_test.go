//go:build external && linux

package network

import (
	"testing"
	"time"
)

// scenario is a cluster, a fault, and what must hold while it lasts.
type scenario struct {
	name string

	nodes   int    // 0 means one for each letter of racks, or three
	racks   string // a letter for each node
	setting string // a line of the cluster section
	tls     bool
	volume  string                    // a directory with its own file system: NODE, or NODE/tablets
	kafka   func(*testing.T) *brokers // nil means the shared broker
	pad     int                       // bytes added to each row
	timed   bool                      // it measures latency, so it runs alone

	fault func(*cluster) // a fault with several phases observes them itself
	lasts time.Duration
	want  []check
}

const sec = time.Second

// A new cluster's catalog is led by n1.
var scenarios = []scenario{
	// Links between nodes.
	{name: "cannot_receive", fault: dropping(func(p *packet) bool { return betweenNodes(p) && p.to == n1 }),
		lasts: 45 * sec, want: []check{serve(8*sec, n2, n3), unready(8*sec, n1), ingests, names(n3, "n1")}},
	{name: "cannot_send", fault: dropping(func(p *packet) bool { return betweenNodes(p) && p.from == n1 }),
		lasts: 45 * sec, want: []check{serve(8*sec, n2, n3), unready(8*sec, n1), ingests, names(n3, "n1")}},
	{name: "cut_link", fault: dropping(link(n2, n3)),
		lasts: 75 * sec, want: []check{readyServe(30 * sec), ingests, names(n1, "n2", "n3"), omits("is down")}},
	{name: "cut_link_with_tls", tls: true, nodes: 5, fault: dropping(link(n2, n3)),
		lasts: 60 * sec, want: []check{readyServe(30 * sec), ingests, names(n1, "n2", "n3"), omits("is down")}},
	{name: "cut_link_at_catalog_leader", fault: dropping(link(n1, n2)),
		lasts: 60 * sec, want: []check{readyServe(30 * sec), ingests, names(n3, "n1", "n2")}},
	{name: "resets_one_way", fault: func(c *cluster) { c.reject(n2, n3) },
		lasts: 50 * sec, want: []check{readyServe(30 * sec), ingests, calm, names(n1, "n2", "n3")}},
	{name: "half_open", fault: (*cluster).forgetConnections,
		lasts: 60 * sec, want: []check{serve(10 * sec), ingests}},
	{name: "flapping", fault: func(c *cluster) { c.net.add(periodically(3*sec, 9*sec, peersOf(n2))) },
		lasts: 53 * sec, want: []check{serveWithin(slowAfter, 20*sec, n1, n3), ingests, calm, names(n1, "n2")}},
	{name: "packet_loss", fault: dropping(share(3)),
		lasts: 25 * sec, want: []check{serve(0), ingests, omits("quarantined")}},
	{name: "lossy_node", tls: true, fault: dropping(both(peersOf(n2), share(25))),
		lasts: 45 * sec, want: []check{serveWithin(slowAfter, 20*sec, n1, n3), unready(20*sec, n2), ingests, names(n1, "n2")}},
	{name: "wrong_mtu", pad: 2000, fault: dropping(func(p *packet) bool { return peersOf(n2)(p) && len(p.bytes) > mtu-50 }),
		lasts: 60 * sec, want: []check{serve(20*sec, n1, n3), unready(30*sec, n2), ingests, names(n1, "n2")}},
	{name: "damaged_packets", fault: damagedPackets},
	{name: "blackout", fault: func(c *cluster) { c.blackOut(12 * sec) },
		lasts: 20 * sec, want: []check{serve(5 * sec), ingests}},
	{name: "round_trips", timed: true, fault: roundTrips},
	{name: "copy_over_distance", fault: copyOverDistance},
	{name: "thin_link", fault: thinLink,
		lasts: 35 * sec, want: []check{serve(10*sec, n1, n3), ingests, calm}},

	// Names and addresses.
	{name: "new_address", fault: newAddress,
		lasts: 20 * sec, want: []check{serve(8 * sec), ingests}},
	{name: "one_stale_dns_cache", fault: func(c *cluster) { c.reschedule(n2, n3) },
		lasts: 55 * sec, want: []check{readyServe(30 * sec), ingests}},
	{name: "first_resolver_dead", fault: firstResolverDead,
		lasts: 40 * sec, want: []check{serve(25 * sec), ingests}},
	{name: "dns_down", fault: dnsDown,
		lasts: 25 * sec, want: []check{serve(12 * sec), ingests}},

	// Zones and members.
	{name: "zone_lost", racks: "aabbcc", fault: func(c *cluster) { c.powerOff(n1, n2) },
		lasts: 35 * sec, want: []check{serveWithin(slowAfter, 8*sec), ingests, names(n3, "n1", "n2")}},
	{name: "zone_returns", racks: "abcabc", fault: zoneReturns,
		lasts: 35 * sec, want: []check{serve(8 * sec), ingests, allTabletsLed}},
	{name: "five_replicas", nodes: 5, setting: "replicas: 5", fault: func(c *cluster) { c.powerOff(n1, n2) },
		lasts: 35 * sec, want: []check{serve(8 * sec), ingests}},
	{name: "quorum_lost", fault: quorumLost},
	{name: "recovery_on_the_wrong_side", fault: recoveryOnTheWrongSide,
		lasts: 5 * sec, want: []check{serve(0, n1, n2), unready(0, n3), ingests}},
	{name: "join_by_reload", fault: joinByReload,
		lasts: 10 * sec, want: []check{serve(0), ingests}},
	{name: "node_add_with_tls", tls: true, fault: joinByCommand,
		lasts: 10 * sec, want: []check{serve(0), ingests}},
	{name: "grow_and_shrink", fault: growAndShrink,
		lasts: 10 * sec, want: []check{serve(0), ingests}},

	// Machines.
	{name: "log_disk_hangs", volume: "n1", fault: logDiskHangs},
	{name: "tablet_disk_hangs", volume: "n2/tablets", fault: tabletDiskHangs,
		lasts: 65 * sec, want: []check{serve(20*sec, n1, n3), readyServe(30 * sec), ingests, names(n1, "n2")}},
	{name: "stderr_blocks", fault: stderrBlocks,
		lasts: 35 * sec, want: []check{serve(15 * sec), ingests}},

	// Kafka.
	{name: "kafka_lost_by_one_node", fault: func(c *cluster) { c.net.add(hubPort(n2, c.brokers.ports[0])) },
		lasts: 60 * sec, want: []check{serve(0, n1, n3), readyServe(0), ingests, names(n1, "n2", "Kafka")}},
	{name: "three_brokers", kafka: threeBrokers, fault: brokerLostAndHung},
	{name: "kafka_2_8", kafka: oldestKafka, fault: exerciseKafka,
		lasts: 15 * sec, want: []check{serve(0), ingests, commits}},
}
