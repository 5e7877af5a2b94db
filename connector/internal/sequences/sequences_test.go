package sequences_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"pgregory.net/rapid"

	"nyala/connector/catalog"
)

var (
	count      = flag.Int("sequences", 0, "the number of sequences that TestSequences draws")
	fixedSeeds = flag.String("sequences.fixed", "9,12,20,47,63,66,156,227,10424,10473,20139,30009,40017,40072,90032,90047",
		"the seeds of TestFixedSequences, such as 3,7-9")
)

var sequences = rapid.Custom(func(t *rapid.T) *sequence {
	return drawSequence(t, scope{
		counters:  chance(t, 2, "counts"),
		failovers: chance(t, 3, "fails over"),
		shapes:    true,
		cold:      chance(t, 3, "cools"),
		busy:      true,
	})
})

// The fixed seeds from countingFrom on draw merge rules and conditional writes. Those from failingFrom on
// also draw moves to a mirror and truncated logs, and those from shapedFrom on draw row sizes and key skew.
// Those from coldFrom on draw cold ranges and merge rules, but neither failovers nor shapes.
const countingFrom, failingFrom, shapedFrom, coldFrom = 10_000, 20_000, 30_000, 40_000

// The fixed seeds from busyFrom on draw merge rules, and direct writes during rebuilds.
const busyFrom = 90_000

func example(seed int) *sequence {
	return rapid.Custom(func(t *rapid.T) *sequence {
		if seed >= busyFrom {
			return drawSequence(t, scope{counters: true, busy: true})
		}
		cools := seed >= coldFrom
		return drawSequence(t, scope{
			counters:  seed >= countingFrom,
			failovers: seed >= failingFrom && !cools,
			shapes:    seed >= shapedFrom && !cools,
			cold:      cools,
		})
	}).Example(seed)
}

// After each step of any sequence, every row on every replica equals the model.
func TestSequences(t *testing.T) {
	if *count == 0 {
		t.Skip("runs for minutes; make suite NAME=sequences runs it")
	}
	if err := flag.Set("rapid.checks", fmt.Sprint(*count)); err != nil {
		t.Fatal(err)
	}
	var jobs sync.Map
	var first sync.Once // rapid prints nothing of a failure that depends on the scheduler
	rapid.Check(t, func(draws *rapid.T) {
		var err error
		s := sequences.Draw(draws, "sequence")
		synctest.Test(t, func(t *testing.T) { err = play(t, s, &jobs) })
		if err != nil {
			first.Do(func() { t.Logf("before shrinking:\n%s%v", s, err) })
			draws.Logf("%s%v", s, err) // shrinking needs the same message each time
			draws.Fatal("the sequence fails")
		}
	})
	for _, kind := range catalog.JobKinds() {
		if _, ran := jobs.Load(kind); !ran && *count >= 200 {
			t.Errorf("no job of kind %s ran", kind)
		}
	}
}

// The default seeds have a hashed load, a put over a rescued value, a rebuild that must not move one, a
// purge among similar values, given cell versions, the rebuild of a cell that was dropped and added, and
// the purge of a row whose matching version is gone.
// The next two have overflows, their replays, conditional writes and verifications. One more has a sum,
// two truncated logs, a move to a mirror and a failback. The next has large rows. The last two have cold
// ranges, with purges, rebuilds, a restore to cold storage, an outage and cold: none.
// Those from busyFrom on have direct writes during rebuilds, of cell versions and of sums.
func TestFixedSequences(t *testing.T) {
	eachSeed(t, *fixedSeeds, func(t *testing.T, seed int) {
		s := example(seed)
		synctest.Test(t, func(t *testing.T) {
			if err := play(t, s, new(sync.Map)); err != nil {
				t.Errorf("%s%v", s, err)
			}
		})
	})
}

// eachSeed runs a subtest for each seed of a list such as 3,7-9.
func eachSeed(t *testing.T, list string, test func(t *testing.T, seed int)) {
	for seeds := range strings.SplitSeq(list, ",") {
		var first, last int
		if n, err := fmt.Sscanf(seeds, "%d-%d", &first, &last); n == 0 {
			t.Fatal(err)
		}
		for seed := first; seed <= max(first, last); seed++ {
			t.Run(fmt.Sprint(seed), func(t *testing.T) { test(t, seed) })
		}
	}
}

// notSubmitted are the keys that no request of a user has.
var notSubmitted = []string{
	"connectors.schema_file", "connectors.key_schema_file", // the command replaces them with the files' texts
	"tables.created_from", "tables.created_as", // create_tables sets them
}

func TestEverySettingAndJobIsDrawn(t *testing.T) {
	drawn, jobs := map[string]bool{}, map[catalog.JobKind]bool{}
	all := []*sequence{example(countingFrom), example(countingFrom + 1), example(countingFrom + 2)}
	for seed := range 300 {
		all = append(all, example(seed))
	}
	for seed := range 10 {
		all = append(all, example(coldFrom+seed))
	}
	for _, s := range all {
		for _, step := range s.steps {
			for _, kind := range step.jobs {
				jobs[kind] = true
			}
		}
		addKeys(drawn, "", s.sections())
	}
	for seed := range 20 {
		addKeys(drawn, "", rapid.Custom(drawTracking).Example(seed).sections())
	}
	for _, key := range documentedKeys(t) {
		if drawn[key] == slices.Contains(notSubmitted, key) {
			t.Errorf("%s: got drawn %t, want the opposite", key, drawn[key])
		}
	}
	for _, kind := range catalog.JobKinds() {
		if !jobs[kind] {
			t.Errorf("no step runs a job of kind %s", kind)
		}
	}
}

func addKeys(to map[string]bool, prefix string, section any) {
	switch section := section.(type) {
	case []any:
		for _, element := range section {
			addKeys(to, prefix, element)
		}
	case object:
		for key, value := range section {
			if prefix == "connectors.fields." {
				key = "COLUMN"
			}
			to[prefix+key] = true
			addKeys(to, prefix+key+".", value)
		}
	}
}

// documentedKeys lists the keys of tables and connectors. Package configs tests that the page has all.
func documentedKeys(t *testing.T) (keys []string) {
	page, err := os.ReadFile("../../../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	section := ""
	for line := range strings.Lines(string(page)) {
		if strings.HasPrefix(line, "#") {
			section = strings.ReplaceAll(strings.Trim(line, "# \n"), "[]", "")
		}
		if strings.HasPrefix(line, "| `") && (top(section) == "tables" || top(section) == "connectors") {
			for name := range strings.SplitSeq(strings.Split(line, "|")[1], ",") {
				keys = append(keys, section+"."+strings.Trim(name, " `"))
			}
		}
	}
	if len(keys) < 80 {
		t.Fatalf("the page has only the keys %q", keys)
	}
	return keys
}
