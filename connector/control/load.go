package control

// Queries the nodes for their tablets' write rates, for the Healer.

import (
	"context"
	"time"

	"nyala/connector/catalog"
)

// loadEvery is long enough that a burst moves no replica.
const loadEvery = 5 * time.Minute

// loadMeter measures the rates between two queries.
type loadMeter struct {
	catalog.Load
	reports Nodes
	queried time.Time
}

// ask queries the nodes if a measurement is due.
func (m *loadMeter) ask(ctx context.Context, n Node) {
	passed := time.Since(m.queried)
	m.Fresh = passed >= loadEvery
	if m.Fresh {
		now := n.Nodes(ctx)
		m.Rates = now.ratesSince(m.reports, passed)
		m.reports, m.queried = now, time.Now()
	}
}

// ratesSince returns each tablet's rate. It uses the replica that applied the least, because others
// may have been catching up.
func (n Nodes) ratesSince(before Nodes, passed time.Duration) map[catalog.TabletID]int64 {
	rates := map[catalog.TabletID]int64{}
	for name, l := range n.Said {
		for id, now := range l.Applied {
			was, ran := before.Said[name].Applied[id]
			rate := int64(float64(now-was) / passed.Seconds())
			if least, known := rates[catalog.TabletID(id)]; ran && now >= was && (!known || rate < least) {
				rates[catalog.TabletID(id)] = rate
			}
		}
	}
	return rates
}
