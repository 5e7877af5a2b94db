package clustertime

import (
	"testing"
	"testing/synctest"
	"time"
)

const day = 24 * time.Hour

// machine has a clock that can be set.
type machine struct {
	*Clock
	off time.Duration
}

// start starts the only node of a cluster, whose last stored timestamp has the given offset from
// now.
func start(off, stored time.Duration) *machine {
	m := &machine{off: off}
	m.Clock = New(func() time.Time { return time.Now().Add(m.off) })
	m.Resume(in(stored))
	m.SetQuorum(true)
	return m
}

func in(d time.Duration) int64 { return time.Now().Add(d).UnixMicro() }

func (m *machine) want(t *testing.T, now, timestamp time.Duration) {
	t.Helper()
	if a, b := time.Until(m.Now()), time.Until(m.Timestamp()); a != now || b != timestamp {
		t.Errorf("the time of day is off by %s and the timestamp by %s, want %s and %s", a, b, now, timestamp)
	}
}

func TestMedianDecides(t *testing.T) {
	for name, c := range map[string]struct {
		own   time.Duration
		peers []time.Duration
		want  time.Duration
	}{
		"own clock ahead":       {day, []time.Duration{0, 0}, 0},
		"own clock behind":      {-day, []time.Duration{0, 0}, 0},
		"a peer ahead":          {0, []time.Duration{day, 0}, 0},
		"two of five ahead":     {day, []time.Duration{day, 0, 0, 0}, 0},
		"one of two ahead":      {time.Minute, []time.Duration{0}, 0},
		"one of two behind":     {-time.Minute, []time.Duration{0}, 0},
		"own clock near enough": {time.Second, []time.Duration{0, 0}, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := start(0, 0)
				for i, off := range c.peers {
					m.Vote(string(rune('a'+i)), in(off), 0)
				}
				m.off = c.own
				m.want(t, c.want, c.want)
			})
		})
	}
}

func TestTimeRunsOnWithoutAQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := start(0, 0)
		m.Vote("a", in(0), 0)
		time.Sleep(time.Minute)
		if voters := m.Voters(); len(voters) > 0 {
			t.Errorf("old votes count: %v", voters)
		}
		m.off = time.Minute
		m.want(t, 0, 0)
	})
}

func TestLargeStepIsFollowedAfterAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := start(0, -day)
		m.want(t, 0, 0) // after an outage
		m.off = day
		m.want(t, day, 0)
		time.Sleep(59 * time.Minute)
		m.want(t, day, 0)
		if at, _ := m.TimestampAt(in(day - time.Minute)); at != in(-time.Minute) {
			t.Errorf("a minute ago is the timestamp %s", time.UnixMicro(at))
		}
		time.Sleep(time.Minute)
		m.want(t, day, day)
		start(31*day, 0).want(t, 31*day, 0)
	})
}

func TestClocksCatchUpWithTimestamps(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := start(0, time.Hour)
		time.Sleep(5 * time.Hour)
		m.want(t, 0, 30*time.Minute)
		ago, timestamp := in(0), m.Timestamp().UnixMicro()
		time.Sleep(time.Hour)
		if at, ok := m.TimestampAt(ago); at != timestamp || !ok {
			t.Errorf("an hour ago is %d, %v, want %d", at, ok, timestamp)
		}
		if _, ok := m.TimestampAt(in(-7 * time.Hour)); ok {
			t.Error("a time before the start was converted")
		}
		time.Sleep(5 * time.Hour)
		m.want(t, 0, 0)
	})
}

func TestDowntimeIsNotASkew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stored := in(-time.Hour)
		c := New(time.Now)
		c.Resume(stored)
		if got := c.TimeOf(stored); got != stored {
			t.Errorf("without a quorum, got the time %s, want %s", time.UnixMicro(got), time.UnixMicro(stored))
		}
	})
}

func TestBeforePrecedesTheTimeOfATimestamp(t *testing.T) {
	for name, change := range map[string]struct{ lead, step time.Duration }{
		"right clocks":            {},
		"timestamps are ahead":    {lead: time.Hour},
		"the clocks have stepped": {step: day},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := start(0, change.lead)
			now, timestamp := m.Read()
			time.Sleep(30 * time.Minute)
			m.off = change.step
			if early := now - m.Before(timestamp); early <= 0 || early > 3*second {
				t.Errorf("%s: the time is early by %d microseconds, want up to 3 s", name, early)
			}
		})
	}
}
