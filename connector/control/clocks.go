package control

// The clocks of the nodes: what old ranges are dropped by, and a warning when they differ.

import (
	"fmt"
	"maps"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// clocksApart is how much the clocks of two nodes may differ before the status says so. The nodes do not
// answer at the same moment.
const clocksApart = 10 * time.Second

// clocks returns the nodes with the earliest and the latest clock; both are "" if less than two say.
func (n Nodes) clocks() (earliest, latest string) {
	told := 0
	for _, name := range n.up() {
		clock := n.Said[name].Clock
		if clock == 0 {
			continue // an older release
		}
		if told++; told == 1 {
			earliest, latest = name, name
		}
		if clock < n.Said[earliest].Clock {
			earliest = name
		}
		if clock > n.Said[latest].Clock {
			latest = name
		}
	}
	if told < 2 {
		return "", ""
	}
	return earliest, latest
}

// agreedTime is the time by which ranges are dropped: the earliest that a node has, of a majority. One
// wrong clock must not delete rows. Without a majority it is ok false.
func (n Nodes) agreedTime(now catalog.Micros) (at catalog.Micros, ok bool) {
	if !n.allHave(func(api.Local) bool { return true }) {
		return 0, false
	}
	if earliest, _ := n.clocks(); earliest != "" {
		now = min(now, catalog.Micros(n.Said[earliest].Clock))
	}
	return now, true
}

// withoutLateClocks ignores the clocks that are far behind the time of the majority. One of them
// would otherwise stop retention.
func (n Nodes) withoutLateClocks(now catalog.Micros) Nodes {
	n.Said = maps.Clone(n.Said)
	for name, l := range n.Said {
		if catalog.Micros(l.Clock) < now-catalog.RetentionGrace {
			l.Clock = 0
			n.Said[name] = l
		}
	}
	return n
}

// timesOf reads a node's clocks. Without times, now stands for all of them.
func timesOf(times func() catalog.Times, now func() time.Time) catalog.Times {
	if times != nil {
		return times()
	}
	return catalog.TimesAt(catalog.Micros(now().UnixMicro()))
}

func isDrop(c catalog.Command) bool { return c.Kind() == catalog.KindDropRanges }

// ClocksApart says that the clocks of the nodes differ; "": they do not.
func (n Nodes) ClocksApart() string {
	earliest, latest := n.clocks()
	if earliest == "" {
		return ""
	}
	apart := time.Duration(n.Said[latest].Clock-n.Said[earliest].Clock) * time.Microsecond
	if apart < clocksApart {
		return ""
	}
	return fmt.Sprintf("the clock of %s is %s ahead of that of %s: let NTP set them", latest, apart.Round(time.Second), earliest)
}
