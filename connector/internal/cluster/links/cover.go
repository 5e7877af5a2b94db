package links

// Chooses one end of each edge: a vertex cover of minimum cost.

import (
	"math"
	"slices"
)

// coverStepsMax bounds the search, which is exponential at worst. Faults of nodes and zones take a
// few steps. Beyond the bound, the result is a cover that may be larger than necessary.
const coverStepsMax = 2000

// cover returns the cheapest set of nodes that includes an end of every edge. It is deterministic,
// and prefers later names. A greedy choice could remove a node from a fully connected majority.
func cover(edges []edge, cost func(node string) int) []string {
	s := coverSearch{cost: cost, bestCost: math.MaxInt}
	s.extend(nil, edges)
	return s.best
}

type coverSearch struct {
	cost     func(string) int
	steps    int
	best     []string
	bestCost int
}

// extend completes a choice. A cover has either a node or all of its neighbors.
func (s *coverSearch) extend(chosen []string, edges []edge) {
	total := 0
	for _, node := range chosen {
		total += s.cost(node)
	}
	s.steps++
	if total >= s.bestCost || s.steps > coverStepsMax && s.best != nil {
		return
	}
	edges = filter(edges, func(e edge) bool { return !slices.Contains(chosen, e.from) && !slices.Contains(chosen, e.to) })
	if len(edges) == 0 {
		s.best, s.bestCost = chosen, total
		return
	}
	node := busiest(edges)
	s.extend(append(slices.Clip(chosen), node), edges)
	s.extend(slices.Concat(chosen, neighbors(edges, node)), edges)
}

// busiest returns the node with the most edges.
func busiest(edges []edge) (best string) {
	degree := map[string]int{}
	for _, e := range edges {
		degree[e.from]++
		degree[e.to]++
	}
	for node, d := range degree {
		if d > degree[best] || d == degree[best] && node > best {
			best = node
		}
	}
	return best
}

// neighbors returns the other ends of a node's edges, sorted.
func neighbors(edges []edge, node string) (others []string) {
	for _, e := range edges {
		if e.from == node {
			others = append(others, e.to)
		} else if e.to == node {
			others = append(others, e.from)
		}
	}
	slices.Sort(others)
	return slices.Compact(others)
}
