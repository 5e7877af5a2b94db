package verify

// Tables whose rows expire: which records may have left the table with an expired row.

import (
	"math"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// timeline has the digests of timeKind of one key, sorted by part, source and offset.
//
// The catalog has only the cutoffs, not the expired keys. A row may have been deleted at any moment at
// which its time was below a cutoff, and later records then started a new one. So a part that does not
// match all its records is judged again, without those before such a moment.
type timeline struct {
	times    []digest
	startOld bool // records that were not read may have left an old row
}

// rowAge is what the records of one source so far imply about a row.
type rowAge struct {
	others      otherTimes
	old         bool          // its time may be below the cutoff
	wroteOld    bool          // and a record of this source may be the cause
	unset       bool          // it may have no time yet, so that an insert takes effect
	least, most batch.Version // bounds of its version
}

// otherTimes summarizes the records of all other sources, which may arrive at any moment.
type otherTimes struct {
	insertOld, setOld, deletes bool
	oldVersion                 batch.Version // the highest of those that set an old time
}

func newRowAge(times []digest, source uint32, startOld bool) rowAge {
	a := rowAge{old: startOld, wroteOld: startOld, unset: true}
	for _, d := range times {
		if d.source == source {
			continue
		}
		a.most = max(a.most, d.version)
		o := &a.others
		switch {
		case d.op == batch.Delete:
			o.deletes = true
		case d.op == batch.Insert && d.row == oldTime:
			o.insertOld = true
		case d.op == batch.Upsert && d.row == oldTime:
			o.setOld, o.oldVersion = true, max(o.oldVersion, d.version)
		}
	}
	return a
}

// wait lets the other sources write and a pass run. It reports whether the row may have expired.
func (a *rowAge) wait() bool {
	o := a.others
	if o.deletes {
		a.unset, a.least = true, batch.NoVersion
	}
	a.old = a.old || o.insertOld && a.unset || o.setOld && o.oldVersion >= a.least
	if a.old {
		a.unset, a.least = true, batch.NoVersion
	}
	return a.old
}

func (a *rowAge) apply(d digest) {
	if d.op == keepsTime || loses(d, a.least) {
		return
	}
	certain := !d.open && !loses(d, a.most)
	a.most = max(a.most, d.version)
	if certain && d.op != batch.Insert {
		a.old, a.wroteOld = false, false
	}
	if d.op == batch.Delete {
		a.unset, a.least = true, batch.NoVersion
		return
	}
	if d.row == oldTime && (a.unset || d.op == batch.Upsert) {
		a.old, a.wroteOld = true, true
	}
	if certain {
		a.unset, a.least = false, d.version
	}
}

// lostBelow returns the offset below which a source's records may have expired, and whether the source
// may have written the time by which the last row did.
func (h timeline) lostBelow(source uint32) (offset int64, endsOld bool) {
	offset = math.MinInt64
	for rest := h.times; len(rest) > 0; {
		times := leading(rest, func(d digest) bool { return d.part == rest[0].part })
		age := newRowAge(times, source, h.startOld)
		for _, d := range times {
			if d.source != source {
				continue
			}
			if age.wait() {
				offset = max(offset, d.offset)
			}
			age.apply(d)
		}
		if age.wait() {
			offset, endsOld = math.MaxInt64, endsOld || age.wroteOld
		}
		rest = rest[len(times):]
	}
	return offset, endsOld
}

// mayBeLost reports which of some sorted records may have expired, and whether the last row may have.
func (h timeline) mayBeLost(records []digest) (lost []bool, endsOld bool) {
	for len(records) > 0 {
		own := leading(records, func(d digest) bool { return d.source == records[0].source })
		below, ends := h.lostBelow(own[0].source)
		for _, d := range own {
			lost = append(lost, d.offset < below)
		}
		records, endsOld = records[len(own):], endsOld || ends
	}
	return lost, endsOld
}

// mayHaveRestarted reports whether any record of the key may have expired.
func (h timeline) mayHaveRestarted() bool {
	lost, _ := h.mayBeLost(h.times)
	return slices.Contains(lost, true)
}

// explains reports whether a part matches what an expiry may have left of its records.
func (h timeline) explains(u rules, records, rows []digest, kept bool) bool {
	lost, endsOld := h.mayBeLost(records)
	matchesFrom := func(first int) bool { // the source of that record has lost only those before it
		var left []digest
		for i, d := range records {
			if !lost[i] || i >= first && d.source == records[first].source {
				left = append(left, d)
			} else if u.versioned && kept && d.op == batch.Insert && first < len(records) && d.source != records[first].source {
				d.open = true // its version may have kept other values out
				left = append(left, d)
			}
		}
		v, _ := u.judge(left, rows, kept)
		return v == fine
	}
	if !slices.Contains(lost, true) {
		return false
	}
	if len(rows) == 0 {
		return (endsOld || records[0].part > 0 || slices.ContainsFunc(records, isDelete)) && matchesFrom(len(records))
	}
	tried := -1
	for i, d := range slices.Backward(records) {
		sourceTried := !u.versioned && tried >= 0 && records[tried].source == d.source
		otherValue := d.row != rows[0].row && d.row != anyValue
		if sourceTried || otherValue || isDelete(d) {
			continue
		}
		if matchesFrom(i) {
			return true
		}
		if lost[i] {
			tried = i
		}
	}
	return false
}

// judge is rules.judge for a part of the current key. expired reports that only an expiry explains it.
func (r *Run) judge(records, rows []digest, kept bool) (v verdict, culprit *digest, expired bool) {
	u := r.rules()
	v, culprit = u.judge(records, rows, kept)
	if v != fine && u.tombstoneExplains(records, rows, kept, r.highest) {
		return fine, nil, false
	}
	if v == fine || len(r.expiry.times) == 0 {
		return v, culprit, false
	}
	h := r.timeline()
	if h.explains(u, records, rows, kept) {
		return fine, nil, true
	}
	marked := timeline{times: openBelow(h.times, r.highest)} // the marker of the expired row kept the older records out
	if u.versioned && h.mayHaveRestarted() && marked.explains(u, openBelow(records, r.highest), rows, kept) {
		return fine, nil, true
	}
	h.startOld = slices.ContainsFunc(r.evidence, func(e evidence) bool { return e.lost || e.holes || e.unknown })
	if h.startOld && h.explains(u, records, rows, kept) {
		return unchecked, nil, false
	}
	return v, culprit, false
}

// timeline returns that of the current key.
func (r *Run) timeline() (h timeline) {
	for rest := r.expiry.times; len(rest) > 0; {
		times := leading(rest, func(d digest) bool { return d.part == rest[0].part })
		h.times, rest = append(h.times, r.withTruncations(times, times[0])...), rest[len(times):]
	}
	return h
}

// withinReach reports whether each sum of a row can be that of some of its records.
func (t *totals) withinReach(k *tally) bool {
	for i := range t.columns {
		if c, v := &t.columns[i], k.values[i]; c.Merge == schema.MergeSum {
			v.want, v.open = schema.Null, v.reach
			if possible, _ := v.checkSum(c); !possible {
				return false
			}
		}
	}
	return true
}
