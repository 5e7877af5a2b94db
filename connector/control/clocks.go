package control

// The nodes' clocks: the time by which old ranges are dropped, and a warning about clock skew.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// clocksApart is the clock skew that the status reports. It allows for nodes responding at
// different moments.
const clocksApart = 10 * time.Second

// clocks returns the nodes with the earliest and the latest clock, or "" if fewer than two report
// one.
func (n Nodes) clocks() (earliest, latest string) {
	told := slices.DeleteFunc(n.up(), func(name string) bool { return n.Said[name].Clock == 0 }) // see withoutLateClocks
	if len(told) < 2 {
		return "", ""
	}
	byClock := func(a, b string) int { return cmp.Compare(n.Said[a].Clock, n.Said[b].Clock) }
	return slices.MinFunc(told, byClock), slices.MaxFunc(told, byClock)
}

// DeletionTime returns the time by which rows are deleted for their age, given the cluster's time. ok
// is false without a quorum.
func (n Nodes) DeletionTime(now catalog.Micros) (at catalog.Micros, ok bool) {
	return n.withoutLateClocks(now).agreedTime(now)
}

// agreedTime returns the time by which ranges are dropped: the earliest clock of any responding
// node, so that one wrong clock cannot delete rows. ok is false without a quorum.
func (n Nodes) agreedTime(now catalog.Micros) (at catalog.Micros, ok bool) {
	if !n.AllHave(func(api.Local) bool { return true }) {
		return 0, false
	}
	if earliest, _ := n.clocks(); earliest != "" {
		now = min(now, catalog.Micros(n.Said[earliest].Clock))
	}
	return now, true
}

// withoutLateClocks ignores clocks that lag far behind the cluster's time. One such clock would
// otherwise stop retention.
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

// timesOf reads a node's clocks. If times is nil, now is used for all of them.
func timesOf(times func() catalog.Times, now func() time.Time) catalog.Times {
	if times != nil {
		return times()
	}
	return catalog.TimesAt(catalog.Micros(now().UnixMicro()))
}

func isDrop(c catalog.Command) bool { return c.Kind() == catalog.KindDropRanges }

// ClocksApart returns a warning if the nodes' clocks differ, and otherwise "".
func (n Nodes) ClocksApart() string {
	earliest, latest := n.clocks()
	if earliest == "" {
		return ""
	}
	apart := time.Duration(n.Said[latest].Clock-n.Said[earliest].Clock) * time.Microsecond
	if apart < clocksApart {
		return ""
	}
	return fmt.Sprintf("the clock of %s is %s ahead of that of %s: synchronize them with NTP", latest, apart.Round(time.Second), earliest)
}
