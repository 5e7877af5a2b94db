package store

// Divides the hidden rows of a Part by their delete times, so that a reader can keep the old ones.

import "time"

// recentGrain is how often the deletions and the rows since the last flush are divided again.
const recentGrain = Timestamp(16 * time.Second / time.Microsecond)

// HiddenCuts returns ascending times that divide Hidden(at) into disjoint sets: Hidden of the first
// time, and DeletedIn of each two neighbours. It is empty if no row is hidden. The part must come from
// Parts(at).
//
// A cut follows about least deletions or more. The cuts are the ends of the rowset's runs, so they are
// few, replicas agree on them, and a set changes the more rarely the larger it is.
func (p *Part) HiddenCuts(at Timestamp, least int) (cuts []Timestamp) {
	last := p.HiddenSince(at)
	if last == 0 {
		return nil
	}
	if p.ID.RowSet == 0 {
		return []Timestamp{last}
	}

	d := p.disks[0]
	pending := 0 // deletions since the last cut
	cut := func(t Timestamp) {
		t = max(t, d.Summary.LastInsert) // before that, Hidden also has the rows that were not inserted yet
		if pending >= least && t < last && (cuts == nil || t > cuts[len(cuts)-1]) {
			cuts = append(cuts, t)
			pending = 0
		}
	}
	for _, run := range d.Runs {
		pending += int(run.Count)
		cut(run.Latest)
	}

	// The deletions since the last flush are in no run. Their cut moves only once per recentGrain, so
	// that the set before it stays the same meanwhile.
	if pending+int(d.Recent.Count()) >= least {
		var latest Timestamp
		d.Recent.Each(uint32(d.Rows), at-at%recentGrain, func(_ uint32, t Timestamp) {
			pending++
			latest = max(latest, t)
		})
		if latest != 0 {
			cut(latest)
		}
	}
	return append(cuts, last)
}

// DeletedIn returns the ascending positions of the rows of a DiskRowSet that were deleted in (after,
// upTo]. It does not read the runs of other times.
func (p *Part) DeletedIn(after, upTo Timestamp) (rows []uint32, err error) {
	if p.ID.RowSet == 0 {
		return nil, ErrNoPart
	}
	return p.disks[0].DeletedIn(after, upTo)
}
