package configs

// Parsing of the cluster and node sections, and of the number of replicas.

import (
	"cmp"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"nyala/configs/internal/yamldoc"
)

// readCluster reads the cluster section.
func (r *reader) readCluster(top *section) Cluster {
	s := r.section(top.Node("cluster"), "cluster", "cluster", top.At)
	if top.Node("cluster") == nil {
		top.ReportMissing("cluster", "name the cluster and its nodes")
	}
	c := Cluster{Name: yamldoc.Required(s.Section, "name", "nodes reject peers with a different cluster name", parseName).Value}
	items, ok := s.Elements("nodes")
	if s.Node("nodes") == nil {
		s.ReportMissing("nodes", "list at least one node: {id: n1, peer: host:7401, http: host:7481, data: data/n1}")
	} else if ok && len(items) == 0 {
		s.Report(s.Node("nodes").At, s.Object("nodes"), yamldoc.Problem{Message: "got no node, want at least one"})
	}
	c.Nodes, c.Disks = r.readNodes(items, s)
	replicas := 1
	if len(items) >= defaultReplicas {
		replicas = defaultReplicas
	}
	c.Replicas = s.replicas(replicas, ok, len(items))
	c.RepairAfter = yamldoc.Optional(s.Section, "repair_after", defaultRepairAfter, parseRepairAfter).Value
	c.RepairRate = yamldoc.Optional(s.Section, "repair_rate", defaultRepairRate, parseRepairRate).Value
	return c
}

func parseRepairAfter(v yamldoc.Value) (time.Duration, error) {
	d, err := parseDuration(v)
	if err == nil && d < minRepairAfter {
		err = yamldoc.Got(v, "at least "+formatDuration(minRepairAfter)+", to allow for a restart")
	}
	return d, err
}

// parseRepairRate parses a size, with or without /s. Below 1 MiB/s, a node would consider a copy
// stalled.
func parseRepairRate(v yamldoc.Value) (int64, error) {
	v.Text = strings.TrimSuffix(v.Text, "/s")
	rate, err := parseUnits(v, sizeUnits, "a rate such as 100MiB/s", 1)
	if err == nil && rate < 1<<20 {
		err = yamldoc.Got(v, "at least 1MiB/s")
	}
	return rate, err
}

// parseDisk requires an absolute path, because the data directory records it for commands that may
// run in any working directory.
func parseDisk(v yamldoc.Value) (string, error) {
	dir, err := parseDirectory(v)
	if err == nil && !filepath.IsAbs(dir) {
		err = yamldoc.Got(v, "an absolute path such as /mnt/disk1/nyala")
	}
	return filepath.Clean(dir), err
}

// nodeSettings are the settings of one node, with their positions.
type nodeSettings struct {
	label                      string
	id, peer, http, data, rack yamldoc.Setting[string]
	disks                      []yamldoc.Located[string]
}

func (r *reader) readNodes(items []*yamldoc.Node, cluster *section) (nodes []ClusterNode, disks map[string][]string) {
	var read []nodeSettings
	labels := map[string]bool{}
	for i, n := range items {
		numbered := fmt.Sprintf("number %d of cluster.nodes", i+1)
		label := "node " + yamldoc.Peek(n, "id", numbered)
		if labels[label] { // duplicate id
			label = "node " + numbered
		}
		labels[label] = true
		s := r.section(n, "cluster.nodes[]", label, cluster.At)
		one := nodeSettings{
			label: label,
			id:    yamldoc.Required(s.Section, "id", "it identifies the node in run, status and logs", parseName),
			peer:  yamldoc.Required(s.Section, "peer", "it is the address for other nodes, such as 10.0.0.1:7401", parsePeer),
			http:  yamldoc.Required(s.Section, "http", "it is the address for clients, such as 10.0.0.1:7481", parseListen),
			data:  yamldoc.Required(s.Section, "data", "it is the node's data directory", parseDirectory),
			rack:  yamldoc.Optional(s.Section, "rack", "", parseText),
		}
		one.disks, _ = yamldoc.List(s.Section, "disks", parseDisk)
		if len(one.disks) > 0 {
			if disks == nil {
				disks = map[string][]string{}
			}
			disks[one.id.Value] = yamldoc.Values(one.disks)
		}
		read = append(read, one)
		nodes = append(nodes, ClusterNode{ID: one.id.Value, Peer: one.peer.Value, HTTP: one.http.Value, Data: one.data.Value,
			Rack: one.rack.Value})
	}
	r.checkNodes(read)
	r.checkDisks(read)
	return nodes, disks
}

// ParseClusterNode validates a node as an element of cluster.nodes without a directory. rack may be empty.
func ParseClusterNode(id, peer, http, rack string) (n ClusterNode, err error) {
	parse := func(key, text string, with func(yamldoc.Value) (string, error)) string {
		parsed, failed := with(yamldoc.Value{Text: text, Kind: yamldoc.KindText})
		if failed == nil && len(text) > maxNodeText {
			failed = fmt.Errorf("got %d bytes, want at most %d", len(text), maxNodeText)
		}
		if failed != nil && err == nil {
			err = fmt.Errorf("%s: %w", key, failed)
		}
		return parsed
	}
	n.ID, n.Peer, n.HTTP = parse("id", id, parseName), parse("peer", peer, parsePeer), parse("http", http, parseListen)
	if rack != "" {
		n.Rack = parse("rack", rack, parseText)
	}
	return n, err
}

// maxNodeText fits the longest host name with a port.
const maxNodeText = 260

// checkNodes reports ids, addresses and directories that two nodes share.
//
// Nodes on different hosts may use the same directory. It is common for three machines to all use
// /var/lib/nyala.
func (r *reader) checkNodes(nodes []nodeSettings) {
	ids, addresses := map[string]int{}, map[string]string{}
	for i, n := range nodes {
		if n.id.OK {
			if first, duplicate := ids[n.id.Value]; duplicate {
				r.Report(n.id.At, n.label, yamldoc.Problemf(
					"id: %q is already the id of node number %d, on line %d", n.id.Value, first+1, nodes[first].id.At.Line))
			} else {
				ids[n.id.Value] = i
			}
		}
		host := hostOf(n.peer.Value)
		for _, a := range []struct {
			key     string
			address yamldoc.Setting[string]
		}{{"peer", n.peer}, {"http", n.http}} {
			if !a.address.OK {
				continue
			}
			where := effectiveAddress(a.address.Value, host)
			if first, duplicate := addresses[where]; duplicate {
				r.Report(a.address.At, n.label, yamldoc.Problemf("%s: %q is already %s", a.key, a.address.Value, first))
				continue
			}
			addresses[where] = fmt.Sprintf("the %s address of %s", a.key, n.label)
		}
		for _, other := range nodes[:i] {
			if r.checkDirectories(other, n) {
				break // report only the first conflict
			}
		}
	}
}

// checkDirectories reports two nodes on one host whose directories are equal or nested.
func (r *reader) checkDirectories(first, second nodeSettings) (reported bool) {
	if !first.data.OK || !second.data.OK || !first.peer.OK || !second.peer.OK || hostOf(first.peer.Value) != hostOf(second.peer.Value) {
		return false
	}
	a, b := filepath.Clean(first.data.Value), filepath.Clean(second.data.Value)
	switch {
	case a == b:
		r.Report(second.data.At, second.label, yamldoc.Problemf("data: %q is already the directory of %s, on the same host",
			second.data.Value, first.label))
	case contains(a, b) || contains(b, a):
		r.Report(second.data.At, second.label, yamldoc.Problemf("data: %q and the directory %q of %s, on the same host, are nested",
			second.data.Value, first.data.Value, first.label))
	default:
		return false
	}
	return true
}

// checkDisks reports a tablet directory that another node on the same host uses.
func (r *reader) checkDisks(nodes []nodeSettings) {
	for i, n := range nodes {
		for _, disk := range n.disks {
			for j, other := range nodes {
				taken := i != j && filepath.Clean(other.data.Value) == disk.Value ||
					j < i && slices.Contains(yamldoc.Values(other.disks), disk.Value)
				if taken && n.peer.OK && hostOf(n.peer.Value) == hostOf(other.peer.Value) {
					r.Report(disk.At, n.label, yamldoc.Problemf("disks: %q is already a directory of %s, on the same host",
						disk.Value, other.label))
					break
				}
			}
		}
	}
}

func contains(outer, inner string) bool {
	return outer == "." && !filepath.IsAbs(inner) && !strings.HasPrefix(inner, "..") ||
		strings.HasPrefix(inner, strings.TrimSuffix(outer, string(filepath.Separator))+string(filepath.Separator))
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

// ClientAddress returns the address at which others reach the node's HTTP port. If the node listens
// on a wildcard address, that has the host of the peer address.
func (n ClusterNode) ClientAddress() string {
	if _, _, err := net.SplitHostPort(n.HTTP); err != nil || hostOf(n.Peer) == "" {
		return n.HTTP
	}
	return effectiveAddress(n.HTTP, hostOf(n.Peer))
}

// effectiveAddress replaces a wildcard host with the node's own.
func effectiveAddress(address, host string) string {
	own, port, _ := net.SplitHostPort(address)
	if isWildcard(own) {
		own = host
	}
	return net.JoinHostPort(own, port)
}

// readNode reads the node section.
func (r *reader) readNode(top *section) (Node, []Destination) {
	s := r.section(top.Node("node"), "node", "node", top.At)
	memory := yamldoc.Optional(s.Section, "memory", cmp.Or(r.defaultMemory, defaultMemoryBytes), parseSize)
	if memory.OK && (memory.Value < minMemoryBytes || memory.Value > maxMemoryBytes) {
		s.Report(memory.At, s.Object("memory"), yamldoc.Problemf("got %s, want %s to %s",
			formatSize(memory.Value), formatSize(minMemoryBytes), formatSize(maxMemoryBytes)))
	}
	durability := yamldoc.Optional(s.Section, "durability", defaultDurability, choice(Fsync, PageCache))
	disk := yamldoc.Optional(s.Section, "disk", defaultDiskPercent, parsePercent)
	if disk.OK && (disk.Value < minDiskPercent || disk.Value > 100) {
		s.Report(disk.At, s.Object("disk"), yamldoc.Problemf("got %d%%, want %d%% to 100%%", disk.Value, minDiskPercent))
	}
	level := yamldoc.Optional(s.Section, "log_level", "", choice("debug", "info", "warn", "error"))
	n := Node{MemoryBytes: memory.Value, Durability: durability.Value, DiskPercent: disk.Value, LogLevel: level.Value}
	return n, s.readDestinations()
}

// replicas reads the replicas key. known reports whether the node list was readable.
func (s *section) replicas(fallback int, known bool, nodes int) int {
	found := yamldoc.Optional(s.Section, "replicas", fallback, parseInteger(1, maxReplicas, "an odd number"))
	switch {
	case !found.Present || !found.OK:
	case found.Value%2 == 0:
		s.Report(found.At, s.Object("replicas"), yamldoc.Problemf("got %d, want an odd number", found.Value).
			WithHint(fmt.Sprintf("%d replicas tolerate no more failures than %d", found.Value, found.Value-1)))
	case known && nodes > 0 && found.Value > nodes:
		s.Report(found.At, s.Object("replicas"), yamldoc.Problemf("got %d, want at most one per node", found.Value).
			WithHint(fmt.Sprintf("cluster.nodes lists %s", english.Plural(nodes, "node", ""))))
	}
	return found.Value
}
