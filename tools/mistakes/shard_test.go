//go:build mistakes

package mistakes

import (
	"cmp"
	"flag"
	"fmt"
	"slices"
	"testing"
)

// shard is one of several runs that together try each mutation once.
type shard struct{ number, of int }

var thisShard = shard{1, 1}

func init() {
	flag.Func("shard", "run only one share of the mutations, such as 2/6", func(text string) error {
		s := &thisShard
		if _, err := fmt.Sscanf(text, "%d/%d", &s.number, &s.of); err != nil || s.number < 1 || s.number > s.of {
			return fmt.Errorf("got %q, want I/N with I from 1 to N", text)
		}
		return nil
	})
}

// unsimulatedCost is the time of the mutations that need no simulation, in the unit of cost. The
// first shard runs all of them, so that only it builds their test binaries.
const unsimulatedCost = 200

// cost is the number of seeds that the simulation plays at most to detect the mutation.
func (m mutation) cost() int { return m.seeds + len(m.among) }

// simulated returns the shard's share of the simulation's mutations, the most expensive first.
func (s shard) simulated() (share []mutation) {
	costs := make([]int, s.of)
	costs[0] = unsimulatedCost
	byCost := func(a, b mutation) int { return cmp.Compare(b.cost(), a.cost()) }
	for _, m := range slices.SortedStableFunc(slices.Values(simulated), byCost) {
		cheapest := slices.Index(costs, slices.Min(costs))
		costs[cheapest] += m.cost()
		if cheapest+1 == s.number {
			share = append(share, m)
		}
	}
	return share
}

func onlyInFirstShard(t *testing.T) {
	if thisShard.number != 1 {
		t.Skip("the first shard runs these mutations")
	}
}

func TestShardsHaveEachMutationOnce(t *testing.T) {
	for of := 1; of <= 8; of++ {
		runs := map[string]int{}
		for number := 1; number <= of; number++ {
			for _, m := range (shard{number, of}).simulated() {
				runs[m.name()]++
			}
		}
		for _, m := range simulated {
			if runs[m.name()] != 1 {
				t.Errorf("%d of %d shards run %q, want 1", runs[m.name()], of, m.name())
			}
		}
	}
}
