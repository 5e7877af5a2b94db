package complete

import (
	"testing"

	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/offsets"
)

// One record arrives in each unit of time, and the connector never catches up.
func TestTimeFollowsASteadyLag(t *testing.T) {
	const lag = 1000
	var all samples
	var through catalog.Micros
	for at := int64(1); at < 5*lag; at++ {
		all = all.with(sample{catalog.Micros(at), []ingest.Log{{Range: offsets.Range{Next: at}}}})
		position := at - lag
		through = max(through, all.reached(func(offsets.Source) int64 { return position }))
		all = all.within(through, catalog.Micros(at))
		if position > 0 && (int64(through) > position || int64(through) < position-lag/10) || len(all) > samplesMax {
			t.Fatalf("at position %d: got the time %d with %d samples", position, through, len(all))
		}
	}
}
