package simulation

import (
	"flag"
	"slices"

	"nyala/connector/internal/job/cold"
)

var (
	simSeed  = flag.Uint64("sim.seed", 0, "play this seed, or the seeds from it on, instead of the fixed ones")
	simSeeds = flag.Uint64("sim.seeds", 0, "how many seeds to play from -sim.seed on")
)

// seedSet is the seeds of a simulation, and what they must cover.
//
// A check must not fail by chance. So a feature is an event that the seed alone decides, or that
// several of the fixed seeds reach in every run. Admit a fixed seed after 20 clean runs.
type seedSet struct {
	fixed    []uint64    // the seeds that run unless the flags select others
	features []string    // the fixed seeds must reach these events
	rare     []string    // a run of seedsForAll must reach these too
	compared comparisons // what both must compare, for each ten seeds
}

// seedsForAll is the number of seeds that reach every event.
const seedsForAll = 250

func ingestionSeeds() seedSet {
	set := seedSet{
		fixed: []uint64{4, 5, 6, 14, 17, 19, 24, 26, 33, 34, 35, 41, 44, 47}, // 6, 14 and 35 are upgraded; 4 and 17 are cold
		features: []string{
			"older release", "access", "five nodes", "standby nodes", "one-minute ranges", "historical reads", "replays", "batches",
			"versions", "cell versions", "row key layout", "qualifiers", "merges", "rescue", "upgrade with updates",
			"created tables", "direct write", "put", "evolve", "live read", "write after a truncation", "space reclaimed",
			"online apply", "rebuild", "rename", "exact cut", "rewind", "skip", "backup.uploaded", "restore.copied", "delete", "purge",
			"recovered", "nested", "added field", "altered fields", "split compaction", "altered cells", "racks",
			"write during a rebuild", "counters", "returning", "large rows", "popular keys",
			"cold ranges", cold.PointOffloaded, cold.PointSwept, "cold: none",
		},
		rare: slices.Concat(seekEvents, eraseEvents, rangePoints, []string{"backup after an early sleep", missedSleep, missedDrop},
			[]string{"overflow", "replayed overflow", "direct overflow", "direct condition_failed"}),
		compared: comparisonsMin,
	}
	set.features = append(set.features, failoverFeatures...)
	set.rare = slices.Concat(set.rare, failoverEvents, []string{"expired rows"})
	set.rare = slices.Concat(set.rare, coldEvents, historyEvents, cold.Points())
	for _, f := range coldFaults {
		set.rare = append(set.rare, f.name)
	}
	for _, f := range faults {
		set.rare = append(set.rare, f.name)
	}
	return set
}

var healingSeeds = seedSet{
	fixed:    []uint64{2, 5},
	features: []string{"away", "repaired", "drained", "undrained", "added", "replaced", "removed", "racks"},
	rare:     append([]string{movedAsleep}, sleepingMovePoints...),
}

var lastingSeeds = seedSet{
	fixed:    []uint64{1, 3},
	features: []string{"full disk"},
	compared: comparisons{"ready nodes": 100, "puts during a restart": 100, "lags of missing records": 3, "bad disks": 1},
}

var lostObjectSeeds = seedSet{fixed: []uint64{1}}

// seedsGiven reports whether the flags select other seeds than the fixed ones.
func seedsGiven() bool { return *simSeed != 0 || *simSeeds != 0 }

// selected returns the seeds that the flags select, and the events that they must reach.
func (set seedSet) selected() (seeds []uint64, wanted []string) {
	if !seedsGiven() {
		return set.fixed, set.features
	}
	for i := range max(*simSeeds, 1) {
		seeds = append(seeds, max(*simSeed, 1)+i)
	}
	if len(seeds) >= seedsForAll {
		wanted = slices.Concat(set.features, set.rare)
	}
	return seeds, wanted
}
