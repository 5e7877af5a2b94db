//go:build external

package etl

// The steady traffic of the main job.

import (
	"context"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"nyala/internal/wait"
	"nyala/test/internal/rig"
)

const (
	smallPayload = 30
	delayMax     = eventWait / 2 // of an event that is in time
)

// traffic inserts, updates and deletes events. A marker promises the records up to its complete_through,
// and its folder may have later ones too. So that the expected totals are exact, the traffic leaves an
// hour alone from delayMax after its end until the job has totalled it.
type traffic struct {
	*producer
	keys     []key        // of all events so far, including the deleted ones
	totalled atomic.Int64 // the time before which all hours are totalled
}

func (tr *traffic) addBacklog(t *testing.T, events []change) {
	rig.Check(t, tr.send(t.Context(), events))
	for _, event := range events {
		tr.keys = append(tr.keys, event.key)
	}
}

// allowChangesBefore starts late events, updates and deletes in the hours before a time.
func (tr *traffic) allowChangesBefore(end time.Time) { tr.totalled.Store(end.UnixMicro()) }

// step sends the records of a tenth of a second.
func (tr *traffic) step(ctx context.Context) error {
	const recentKeys = 100
	now := time.Now()
	changes := tr.newEvents(10, now.Add(-rand.N(delayMax)), smallPayload)

	for _, among := range [][]key{tr.keys, tr.keys[len(tr.keys)-recentKeys:]} {
		for i := range 4 {
			k := among[rand.N(len(among))]
			awaitsJob := k.Time >= tr.totalled.Load() && k.Time < now.Add(-delayMax).UnixMicro()
			if awaitsJob {
				continue
			}

			switch i {
			case 0:
				changes = append(changes, remove(k))
			case 1:
				changes = append(changes, tr.newEvents(1, time.UnixMicro(k.Time), smallPayload)...)
			default:
				changes = append(changes, put(k, smallPayload))
			}
		}
	}

	for _, c := range changes {
		if c.ID == int64(len(tr.keys)) {
			tr.keys = append(tr.keys, c.key)
		}
	}
	defer wait.Sleep(ctx, 100*time.Millisecond)
	return tr.send(ctx, changes)
}
