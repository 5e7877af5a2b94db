package links

import (
	"fmt"
	"math/bits"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func name(i int) string { return fmt.Sprint("n", i+1) }

func evidenceOf(nodes int, broken ...edge) evidence {
	e := evidence{matrix: matrix{}, broken: broken}
	for i := range nodes {
		from := filter(broken, func(b edge) bool { return b.from == name(i) })
		e.matrix[name(i)] = row{Unreached: neighbors(from, name(i))}
	}
	return e
}

func between(these, those []string) (all []edge) {
	for _, a := range these {
		for _, b := range those {
			all = append(all, edge{a, b}, edge{b, a})
		}
	}
	return all
}

func connected(e evidence, nodes []string) bool {
	return !slices.ContainsFunc(e.broken, func(b edge) bool { return slices.Contains(nodes, b.from) && slices.Contains(nodes, b.to) })
}

// TestLargestConnectedSetWorks compares the verdicts with an exhaustive search, and requires that they
// stay when the nodes publish them.
func TestLargestConnectedSetWorks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		nodes := rapid.IntRange(2, 9).Draw(t, "nodes")
		link := rapid.Custom(func(t *rapid.T) edge {
			from := rapid.IntRange(0, nodes-1).Draw(t, "from")
			return edge{name(from), name((from + rapid.IntRange(1, nodes-1).Draw(t, "step")) % nodes)}
		})
		e, largest := evidenceOf(nodes, rapid.SliceOfDistinct(link, rapid.ID).Draw(t, "broken")...), 0
		for set := range uint(1) << nodes {
			if connected(e, filter(e.nodes(), func(node string) bool { return set&(1<<(node[1]-'1')) != 0 })) {
				largest = max(largest, bits.OnesCount(set))
			}
		}
		v := judge(e)
		if working := v.working(e); len(working) != largest || !connected(e, working) {
			t.Fatalf("%v work, want %d nodes that reach each other", working, largest)
		}
		for node, r := range e.matrix {
			r.Level = v[node].Level
			e.matrix[node] = r
		}
		if again := judge(e).working(e); !slices.Equal(again, v.working(e)) {
			t.Fatalf("%v work, and then %v", v.working(e), again)
		}
	})
}

func TestLargeClusterLosesOneOfTwoZones(t *testing.T) {
	all := evidenceOf(60).nodes()
	e := evidenceOf(60, between(all[:20], all[20:39])...)
	if got := judge(e).working(e); !slices.Equal(got, slices.Concat(all[:20], all[39:])) {
		t.Errorf("%v work", got)
	}
}

// TestOnlyNodesThatReachAllLeadersWork: each side of a cut has the quorum of a tablet.
func TestOnlyNodesThatReachAllLeadersWork(t *testing.T) {
	e := evidenceOf(5, between([]string{"n1", "n2"}, []string{"n4", "n5"})...)
	e.groups = [][]string{{"n1", "n2", "n4"}, {"n1", "n4", "n5"}}
	if got := judge(e).working(e); !slices.Equal(got, []string{"n3"}) {
		t.Errorf("%v work, want n3", got)
	}
}

func TestFaultOfAllNodesTakesNoWork(t *testing.T) {
	e := evidenceOf(3)
	for _, node := range e.nodes() {
		e.matrix[node] = row{HungDisk: "disk", Suspects: filter(e.nodes(), func(other string) bool { return other != node })}
		e.brokers = append(e.brokers, edge{node, "broker of " + node})
	}
	if v := judge(e); len(v) > 0 {
		t.Errorf("got %v", v)
	}
}

func TestLeadershipMovesAroundABrokenLink(t *testing.T) {
	e := evidenceOf(5, append(between([]string{"n1"}, []string{"n4"}), between([]string{"n2"}, []string{"n5"})...)...)
	for from, want := range map[string][]string{"n4": {"n5"}, "n5": {"n1"}, "n1": nil} {
		v := View{self: from, matrix: e.matrix, verdicts: judge(e)}
		if got := v.Successors([]string{"n1", "n4", "n5"}); !slices.Equal(got, want) {
			t.Errorf("%s transfers to %v, want %v", from, got, want)
		}
	}
}

func TestProbationGrowsAndIsForgotten(t *testing.T) {
	var r record
	now := time.Now()
	for i, want := range []int{0, 15, 30, 60, 120, 240, 480, 480, 0} {
		if want == 0 {
			now = now.Add(probationMax + failureMemory + time.Second)
		}
		for _, failing := range []bool{false, true, false} {
			r.observe(now, failing, false)
		}
		if got := r.until.Sub(now); got != time.Duration(want)*time.Second {
			t.Errorf("failure %d: got a probation of %s, want %d s", i+1, got, want)
		}
	}
}

func TestQuarantineMovesToTheSideWithAnotherFault(t *testing.T) {
	e := evidenceOf(6, between([]string{"n2", "n5"}, []string{"n3", "n6"})...)
	e.matrix["n2"], e.matrix["n3"], e.matrix["n6"] = row{HungDisk: "disk"}, row{Level: Unlinked}, row{Level: Unlinked}
	if got := judge(e).working(e); !slices.Equal(got, []string{"n1", "n3", "n4", "n6"}) {
		t.Errorf("%v work, want all but n2 and n5", got)
	}
}
