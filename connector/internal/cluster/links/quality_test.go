package links

import (
	"math/rand/v2"
	"testing"
	"time"

	"nyala/raftlog"
)

func TestQualityOfLinks(t *testing.T) {
	const ms = time.Millisecond
	random := rand.New(rand.NewPCG(1, 1))
	losing := func(packets int, share float64) func(int, *raftlog.PeerState) {
		return func(_ int, p *raftlog.PeerState) {
			for range packets {
				for p.Sent++; random.Float64() < share; p.Sent++ {
					p.Resent++
				}
			}
		}
	}
	varying := func(jitter time.Duration) func(int, *raftlog.PeerState) {
		return func(_ int, p *raftlog.PeerState) {
			p.Sent, p.RoundTrip, p.Jitter = p.Sent+100, time.Duration(1+random.IntN(800))*ms, jitter
		}
	}
	cases := []struct {
		name    string
		second  func(i int, p *raftlog.PeerState)
		changes int // of the verdict in an hour
	}{
		{"busy, loses a quarter", losing(500, 0.25), 1},
		{"idle, loses a quarter", losing(5, 0.25), 1},
		{"busy, loses about the limit", losing(500, lossyDamage), 1},
		{"busy, loses 3 %", losing(500, 0.03), 0},
		{"idle, loses 1 %", losing(1, 0.01), 0},
		{"uneven delays", varying(150 * ms), 1},
		{"an overloaded process", varying(20 * ms), 0},
		{"becomes evenly slow", func(i int, p *raftlog.PeerState) {
			p.Sent, p.RoundTrip, p.Jitter = p.Sent+100, time.Duration(1+min(i/100, 1)*400)*ms, 100*ms
		}, 0},
		{"an outage each minute", func(i int, p *raftlog.PeerState) {
			p.Sent, p.Responds = p.Sent+2, i%60 < 2 || i%60 > 10
			if i%60 <= 12 {
				p.Resent += 2
			}
		}, 0},
		{"new connections", func(i int, p *raftlog.PeerState) { p.Losses, p.Sent, p.Resent = int64(i), int64(100+i%2), int64(i%2) }, 0},
	}
	for _, c := range cases {
		var q quality
		p, now, lossy, changes := raftlog.PeerState{Responds: true}, time.Now(), false, 0
		for i := range 3600 {
			now = now.Add(time.Second)
			c.second(i, &p)
			q.observe(now, p)
			if q.lossy(now) != lossy {
				lossy, changes = !lossy, changes+1
			}
		}
		if changes != c.changes {
			t.Errorf("%s: the verdict changed %d times, want %d", c.name, changes, c.changes)
		}
	}
}

func TestLossyLinkIsBlamedOnTheNodeWithOtherLosses(t *testing.T) {
	e := evidenceOf(3)
	e.matrix["n1"] = row{Lossy: []string{"n3"}, Shaky: []string{"n2", "n3"}}
	if v := judge(e); len(v) != 1 || !v["n1"].Quarantined() {
		t.Errorf("got %v, want n1 quarantined", v)
	}
}
