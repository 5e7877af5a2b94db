package links

// The verdicts on all nodes, as a pure function of the matrix.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/internal/codes"
)

// Verdict is a node's level, and the reason unless it is Working.
type Verdict struct {
	Level
	codes.Reason
}

// Quarantined reports whether the node must not be ready.
func (v Verdict) Quarantined() bool { return v.Level >= Impaired }

// evidence is the input of judge.
type evidence struct {
	matrix
	broken  []edge     // the links that have been broken for long enough
	brokers []edge     // likewise, from nodes to the brokers that others reach
	groups  [][]string // the voters of the Raft groups; needed only with broken links
}

// verdicts has the nodes that are not Working.
type verdicts map[string]Verdict

// judge returns the verdicts. Each step leaves at least one node working.
func judge(e evidence) verdicts {
	v := verdicts{}
	v.judgeLinks(e)
	v.judgeLeaders(e)
	v.judgeDisks(e)
	v.judgeBrokers(e)
	v.judgeLosses(e)
	v.judgeSpace(e)
	v.judgeSpeed(e)
	v.judgeSuspects(e)
	return v
}

func (v verdicts) working(e evidence) []string {
	return filter(e.nodes(), func(node string) bool { return v[node].Level == Working })
}

// judgeLinks keeps the largest fully connected set of nodes.
func (v verdicts) judgeLinks(e evidence) {
	cannotDial := func(node string) bool {
		return slices.ContainsFunc(e.broken, func(b edge) bool { return b.from == node })
	}
	for _, node := range cover(e.broken, e.costs(cannotDial)) {
		v[node] = Verdict{Unlinked, codes.Reason{Code: codes.BrokenLink, Text: describeLinks(e.broken, node)}}
	}
}

// costs returns the cost of taking each node's work. The number of nodes decides, except that new or
// faulty ones never displace one that serves. Among equal sets, a verdict stays where it is.
func (e evidence) costs(blamed func(node string) bool) func(string) int {
	const serving, faulty, perLevel, blame = 10_000, 20, 4, 1
	costs := map[string]int{}
	for node, r := range e.matrix {
		cost := serving
		if r.New {
			cost /= 100
		}
		if r.HungDisk != "" || len(neighbors(e.brokers, node)) > 0 {
			cost = faulty
		}
		if blamed(node) {
			cost -= blame
		}
		costs[node] = cost - perLevel*int(r.Level)
	}
	return func(node string) int { return costs[node] }
}

func describeLinks(broken []edge, node string) string {
	var both, outbound, inbound, parts []string
	for _, other := range neighbors(broken, node) {
		switch {
		case !slices.Contains(broken, edge{other, node}):
			outbound = append(outbound, other)
		case !slices.Contains(broken, edge{node, other}):
			inbound = append(inbound, other)
		default:
			both = append(both, other)
		}
	}
	add := func(format string, nodes []string) {
		if len(nodes) > 0 {
			parts = append(parts, fmt.Sprintf(format, strings.Join(nodes, ", ")))
		}
	}
	add("its link to %s is broken", both)
	add("it cannot reach %s", outbound)
	add("%s cannot reach it", inbound)
	return strings.Join(parts, ", and ")
}

// judgeLeaders handles the groups that only unlinked nodes can lead. Only the nodes that reach those
// can serve.
func (v verdicts) judgeLeaders(e evidence) {
	var needed []string
	for _, voters := range e.groups {
		leaders := filter(voters, func(node string) bool { return e.canLead(node, voters) })
		if !slices.ContainsFunc(leaders, func(node string) bool { return v[node].Level < Unlinked }) {
			needed = append(needed, leaders...)
		}
	}
	v.impair(e, Impaired, func(node string) codes.Reason {
		lost := filter(neighbors(e.broken, node), func(other string) bool { return slices.Contains(needed, other) })
		if len(lost) == 0 {
			return codes.Reason{}
		}
		return codes.Reason{Code: codes.BrokenLink, Text: describeLinks(e.broken, node)}
	})
}

func (v verdicts) judgeDisks(e evidence) {
	v.impair(e, Impaired, func(node string) codes.Reason {
		if dir := e.matrix[node].HungDisk; dir != "" {
			return codes.Reasonf(codes.HungDisk, "the disk of %s hangs", dir)
		}
		return codes.Reason{}
	})
}

// judgeBrokers leaves the partitions to the nodes that reach all brokers. If those are a minority,
// the others stay ready: a fault of Kafka must not take most of the capacity for reads.
func (v verdicts) judgeBrokers(e evidence) {
	level := Impaired
	if intact := filter(v.working(e), func(node string) bool { return neighbors(e.brokers, node) == nil }); !e.isMajority(len(intact)) {
		level = Probation
	}
	v.impair(e, level, func(node string) codes.Reason {
		if lost := neighbors(e.brokers, node); len(lost) > 0 {
			return codes.Reasonf(codes.LostBroker, "it cannot reach Kafka at %s, although other nodes can", strings.Join(lost, ", "))
		}
		return codes.Reason{}
	})
}

// impair sets the level of the working nodes that have a fault, unless all have one.
func (v verdicts) impair(e evidence, level Level, fault func(node string) codes.Reason) {
	working := v.working(e)
	if faulty := filter(working, func(node string) bool { return fault(node).Text != "" }); len(faulty) < len(working) {
		for _, node := range faulty {
			v[node] = Verdict{level, fault(node)}
		}
	}
}

// judgeLosses quarantines one end of each lossy link, because requests would wait for its retransmissions.
// If a majority would not remain, the fault is that of the entire network, and moving work is useless.
func (v verdicts) judgeLosses(e evidence) {
	lossy := v.betweenWorking(e.edges(func(r row) []string { return r.Lossy }))
	shaky := e.edges(func(r row) []string { return r.Shaky })
	// The links of a node with a bad cable do not all become lossy in the same second.
	chosen := cover(lossy, e.costs(func(node string) bool { return len(neighbors(shaky, node)) > 1 }))
	if !e.isMajority(len(v.working(e)) - len(chosen)) {
		return
	}
	// Neither do those of an entire network, so a new verdict needs a majority without shaky links.
	if affected := cover(v.betweenWorking(shaky), func(string) int { return 1 }); !e.isMajority(len(v.working(e)) - len(affected)) {
		chosen = filter(chosen, func(node string) bool { return e.matrix[node].Level >= Impaired })
	}
	for _, node := range chosen {
		others := strings.Join(neighbors(lossy, node), ", ")
		v[node] = Verdict{Impaired, codes.Reasonf(codes.LossyLink, "its link to %s loses or delays packets", others)}
	}
}

// judgeSpace leaves the work to the nodes that have space. A full node stays ready, because it still serves reads.
// Whether the others may write is not decided here, but by catalog.Snapshot.SpaceShortage.
func (v verdicts) judgeSpace(e evidence) {
	v.impair(e, Probation, func(node string) codes.Reason {
		if e.matrix[node].FullDisk {
			return codes.Reason{Code: codes.FullDisk, Text: "its disk is full"}
		}
		return codes.Reason{}
	})
}

// judgeSpeed takes the work of the nodes with slow disks, if a majority remains. They can do it, unlike full ones.
func (v verdicts) judgeSpeed(e evidence) {
	working := v.working(e)
	slow := filter(working, func(node string) bool { return e.matrix[node].SlowDisk })
	if !e.isMajority(len(working) - len(slow)) {
		return
	}
	for _, node := range slow {
		v[node] = Verdict{Probation, codes.Reason{Code: codes.SlowDisk, Text: "its disk is slow"}}
	}
}

func (v verdicts) betweenWorking(edges []edge) []edge {
	return filter(edges, func(e edge) bool { return v[e.from].Level == Working && v[e.to].Level == Working })
}

// judgeSuspects puts one end of each unreliable link on probation. All links of a node that keeps
// crashing are unreliable. If a majority would not remain, the fault is not that of single nodes.
func (v verdicts) judgeSuspects(e evidence) {
	edges := v.betweenWorking(e.edges(func(r row) []string { return r.Suspects }))
	costs := e.costs(func(string) bool { return false })
	chosen := cover(edges, func(node string) int {
		if !slices.ContainsFunc(edges, func(s edge) bool { return s.to == node }) {
			return innocentCost
		}
		return costs(node)
	})
	if !e.isMajority(len(v.working(e)) - len(chosen)) {
		return
	}
	for _, node := range chosen {
		text := "its disk or its connection to Kafka has failed repeatedly"
		if others := neighbors(edges, node); !slices.Contains(others, node) {
			text = "it has repeatedly lost contact with " + strings.Join(others, ", ")
		}
		v[node] = Verdict{Probation, codes.Reason{Code: codes.Probation, Text: text}}
	}
}

// innocentCost keeps a node that nobody suspects out of a cover.
const innocentCost = 1 << 30

func (m matrix) isMajority(nodes int) bool { return 2*nodes > len(m) }
