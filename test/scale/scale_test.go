//go:build external

package scale

import (
	"flag"
	"maps"
	"slices"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

var (
	partFlag   = flag.String("scale.part", "", "the parts to run at once, such as 1,3,baseline; the default is all in turn")
	shapeFlag  = flag.String("scale.shape", "", "the shapes of data to run in turn, such as large,zipf")
	sizeFlag   = flag.Float64("scale.size", 1, "a factor for all numbers of rows; the limits are meant for 1")
	rowsFlag   = flag.Float64("scale.rows", 100e6, "the number of rows in the part jobs")
	eventsFlag = flag.Float64("scale.events", 20e6, "the number of events in the part tracking")
	binaryFlag = flag.String("scale.binary", "", "the absolute path of the nyala to test; the default is to build the working tree")
	outFlag    = flag.String("scale.out", "../../bin/scale", "the folder for results and data directories")
	keepFlag   = flag.Bool("scale.keep", false, "keep the data directories")
)

// brokerAddr is the Kafka that all parts share. TestScale sets it before they start.
var brokerAddr string

var parts = map[string]func(*testing.T){
	"1": testRetention,
	"2": testRandomKeys,
	"3": testUpdates,
	"4": testUpdatesWithShortHistory,
	"5": testStart,

	"baseline": func(t *testing.T) { baseline(t) },
	"cold":     testCold,
	"counters": testCounters,
	"jobs":     testJobs,
	"nodes":    testNodes,
	"moves":    testMoves,
	"reads":    testReads,
	"tracking": testTracking,
}

func TestScale(t *testing.T) {
	partNames, shapeNames := selected(t, "part", *partFlag, parts), selected(t, "shape", *shapeFlag, shapes)
	brokerAddr = startBroker(t)
	for _, name := range shapeNames {
		t.Run(name, shapes[name])
	}
	for _, name := range partNames {
		t.Run(name, func(t *testing.T) {
			if *partFlag != "" {
				t.Parallel()
			}
			parts[name](t)
		})
	}
}

// selected returns the names in a flag's list, or all if neither parts nor shapes are listed.
func selected(t *testing.T, what, list string, tests map[string]func(*testing.T)) []string {
	all := slices.Sorted(maps.Keys(tests))
	if *partFlag == "" && *shapeFlag == "" {
		return all
	}
	names := strings.FieldsFunc(list, func(c rune) bool { return c == ',' })
	for _, name := range names {
		if tests[name] == nil {
			t.Fatalf("got %s %q, want one of %v", what, name, all)
		}
	}
	return names
}

// scaled applies the size factor to a number of rows. The result is a multiple of partitions.
func scaled(rows float64) int64 { return max(int64(rows**sizeFlag)/partitions, 1) * partitions }

func currentBinary(t *testing.T) string {
	if *binaryFlag != "" {
		return *binaryFlag
	}
	return rig.Binary(t)
}
