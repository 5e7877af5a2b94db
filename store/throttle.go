package store

// Slows and finally stalls a tablet's writes while its compaction debt grows.

import (
	"errors"
	"math"
	"time"

	"nyala/store/batch"
	"nyala/store/internal/policy"
)

const (
	// From debtSlow on, writes get slowRateMax bytes per second, and half as many for each further
	// debtHalving.
	debtSlow, debtHalving    = 1.5, 0.1
	slowRateMax, slowRateMin = 8 << 20, 512 << 10
	// writeDelayMax is well below the timeouts of proposals.
	writeDelayMax = time.Second
	// Writes stall before flushes can exceed heightLimit. A node that is short of CPU would outrun its
	// compactions at any fixed rate.
	heightLimit = 20
)

var errStalled = errors.New("store: writes are stalled until compaction catches up")

// throttle is a tablet's debt at its last review. It is nil unless this replica has a compaction to
// write, and is able to.
type throttle struct {
	debt float64
	// inherited is the part that built up without a throttle: in an older release, or while the disk was
	// full. It can take hours to compact, so writes do not wait for it.
	inherited float64
	waited    int // reviews since the debt last fell
}

// next returns the throttle that follows th at a new debt.
func (th *throttle) next(debt float64) *throttle {
	next := &throttle{debt: debt}
	switch {
	case th == nil && debt > policy.HeightDebt(heightLimit):
		next.inherited = debt
	case th != nil && debt > 1:
		next.inherited = min(th.inherited, debt)
	}
	if th != nil && debt >= th.debt {
		next.waited = th.waited + 1
	}
	return next
}

// rate returns the bytes per second that writes get, or 0 if they are not slowed.
func (th *throttle) rate() float64 {
	if th == nil || th.debt-th.inherited < debtSlow {
		return 0
	}
	return max(slowRateMin, slowRateMax/math.Exp2((th.debt-th.inherited-debtSlow)/debtHalving))
}

// isStalled reports whether the tablet reaches heightLimit once all its MemRowSets are flushed.
func (t *Tablet) isStalled(s *state) bool {
	th := t.throttle.Load()
	return th != nil && policy.HeightDebt(t.shapeOf(s).Height+len(s.frozen)+1)-th.inherited >= policy.HeightDebt(heightLimit)
}

// Throttle returns how long the leader should wait before it proposes an entry, or an error if it
// should reject the entry for now.
func (t *Tablet) Throttle(entry []byte) (time.Duration, error) {
	if err := t.checkColdWrite(entry); err != nil {
		return 0, err
	}
	if !batch.IsWrite(entry) {
		return 0, nil
	}
	if t.awaitsFlush() {
		return 0, errAwaitsFlush
	}
	th := t.throttle.Load()
	if th == nil || th.debt <= 0 {
		return 0, nil
	}
	if s := t.stateNow(); t.isStalled(&s) {
		return 0, errStalled
	}
	rate := th.rate()
	if rate == 0 {
		return 0, nil
	}
	return min(time.Duration(float64(len(entry))/rate*float64(time.Second)), writeDelayMax), nil
}
