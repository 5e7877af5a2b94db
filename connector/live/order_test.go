package live

import (
	"encoding/binary"
	"slices"
	"testing"
)

// newestTimes returns the greatest time in each data file of a new snapshot, as an engine finds them.
func (n *node) newestTimes() (times []int) {
	n.clock.Add(1e6)
	for _, manifest := range n.namedBy(n.load()[0].List) {
		for _, entry := range n.records(manifest) {
			if file := entry["data_file"].(map[string]any); file["content"].(int32) == 0 {
				bound := file["upper_bounds"].([]any)[0].(map[string]any)
				times = append(times, int(binary.LittleEndian.Uint64(bound["value"].([]byte))))
			}
		}
	}
	return times
}

func TestNewestFilesComeFirst(t *testing.T) {
	const days = 150
	withDays(t, days, func(t *testing.T, n *node) {
		n.client = "PyIceberg" // for which the sleeping tablets form several groups

		// The last day has a file with late rows after a newer one, and rows in memory.
		today := (days - 10) * dayMicros
		for _, first := range []int{today + 500, today + 100} {
			n.write(days, first, first+2)
			n.flush(days)
		}
		n.write(days, today+900, today+902)

		want := []int{today + 901, today + 501, today + 101}
		for day := days - 11; day >= -9; day-- {
			want = append(want, day*dayMicros+1)
		}
		if got := n.newestTimes(); !slices.Equal(got, want) {
			t.Errorf("got files that end at %v, want %v", got, want)
		}
	})
}
