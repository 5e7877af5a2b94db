package links

// The matrix: what each live node reports.

import (
	"maps"
	"slices"
)

// Level says how much work a node may have. Leaderships move to the voters with the lowest one. The
// values are part of the wire format.
type Level int

// The levels. From Impaired on, a node is quarantined: it is not ready.
const (
	Working   Level = iota
	Probation       // it is ready, but gives up its leaderships and partitions
	Impaired        // all working nodes reach it, but it lacks a disk, a broker, a leader or a good link
	Unlinked        // its link to a working node is broken
)

// row is one node's report. Its lists are sorted.
type row struct {
	Process  string `json:"process"`            // changes with each start
	Level    Level  `json:"level,omitempty"`    // its last verdict on itself
	New      bool   `json:"new,omitempty"`      // it has just started, and has little work to lose
	Stopping bool   `json:"stopping,omitempty"` // it is shutting down, which is not a failure

	Unreached []string `json:"unreached,omitempty"` // the nodes that do not respond on its connections
	Suspects  []string `json:"suspects,omitempty"`  // the nodes that have failed repeatedly; may include itself
	Lossy     []string `json:"lossy,omitempty"`     // the nodes to which its link loses or delays many packets
	Shaky     []string `json:"shaky,omitempty"`     // those to which it loses or delays at least a few

	HungDisk       string   `json:"hung_disk,omitempty"`
	LostBrokers    []string `json:"lost_brokers,omitempty"`    // the addresses that it cannot connect to
	ReachedBrokers []string `json:"reached_brokers,omitempty"` // those of other rows that it can

	FullDisk    bool  `json:"full_disk,omitempty"`    // one has reached node.disk
	SlowDisk    bool  `json:"slow_disk,omitempty"`    // that of its log is many times slower than most
	WriteMillis int64 `json:"write_millis,omitempty"` // how long its log takes for a write, rounded up; 0 if unknown

	LackedCold []string `json:"lacked_cold,omitempty"` // the destinations of cold ranges that it cannot read, although others could
}

// matrix has the rows of the nodes that are known to be alive.
type matrix map[string]row

// edge is a relation from one node to another, or to a broker.
type edge struct{ from, to string }

func (m matrix) nodes() []string { return slices.Sorted(maps.Keys(m)) }

func (m matrix) has(node string) bool {
	_, alive := m[node]
	return alive
}

// reaches reports whether one live node gets responses from another node.
func (m matrix) reaches(from, to string) bool {
	return m.has(from) && !slices.Contains(m[from].Unreached, to)
}

// edges lists the edges from each node to the live nodes in one of its lists.
func (m matrix) edges(list func(row) []string) (all []edge) {
	for _, from := range m.nodes() {
		for _, to := range list(m[from]) {
			if m.has(to) {
				all = append(all, edge{from, to})
			}
		}
	}
	return all
}

// suspect reports whether either node has seen the other fail repeatedly.
func (m matrix) suspect(e edge) bool {
	return slices.Contains(m[e.from].Suspects, e.to) || slices.Contains(m[e.to].Suspects, e.from)
}

// lostBrokers lists the edges from nodes to the brokers that only others reach.
func (m matrix) lostBrokers() (all []edge) {
	for _, node := range m.nodes() {
		for _, broker := range m[node].LostBrokers {
			if m.reachesBroker(broker) {
				all = append(all, edge{node, broker})
			}
		}
	}
	return all
}

func (m matrix) reachesBroker(address string) bool {
	for _, r := range m {
		if slices.Contains(r.ReachedBrokers, address) {
			return true
		}
	}
	return false
}

// canLead reports whether a voter reaches a quorum of its group.
func (m matrix) canLead(node string, voters []string) bool {
	return 2*len(filter(voters, func(v string) bool { return m.reaches(node, v) })) > len(voters)
}

func filter[T any](list []T, keep func(T) bool) (kept []T) {
	for _, item := range list {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}
