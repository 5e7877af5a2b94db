package read

// Looks up the groups of pieces and of sleeping tablets in the cache, and decides which to remember.

import (
	"nyala/connector/catalog"
	"nyala/connector/internal/groupcache"
	"nyala/store"
)

// missedPiece is a piece that has to be read.
type missedPiece struct {
	store.Piece
	remembers bool // its groups are put into the cache
}

// lookUpPieces returns the entries that have the groups of some of a tablet's pieces, and the other pieces.
func (a *aggregateRead) lookUpPieces(id catalog.TabletID, pieces []store.Piece, remembers bool) ([]*groupcache.Entry, []missedPiece) {
	var found []*groupcache.Entry
	var missed []missedPiece
	for left := pieces; len(left) > 0; {
		n, entry, isWorthKeeping := a.lookUpSpan(id, left)
		if entry != nil {
			found = append(found, entry)
		} else {
			for _, p := range left[:n] {
				missed = append(missed, missedPiece{Piece: p, remembers: remembers && isWorthKeeping})
			}
		}
		left = left[n:]
	}
	if a.cache != nil {
		a.cache.Count(len(pieces)-len(missed), len(missed))
	}
	return found, missed
}

// lookUpSpan looks up the entry that starts with the first piece, and returns how many pieces it decides.
func (a *aggregateRead) lookUpSpan(id catalog.TabletID, pieces []store.Piece) (n int, _ *groupcache.Entry, isWorthKeeping bool) {
	first := &pieces[0]
	if !first.IsFinal || !a.mayRemember(first.IsCut) {
		return 1, nil, false
	}
	key := a.pieceKey(id, first)
	entry := a.cache.Get(key)
	if entry == nil {
		return 1, nil, true
	}

	// The entry may have several pieces. It is of no use if a bound has reached one of them since.
	dead := first.Dead
	for n = 1; n < len(pieces) && pieces[n].First < entry.Version.Next && pieces[n].IsFinal && pieces[n].Follows(&pieces[n-1]); n++ {
		dead += pieces[n].Dead
	}
	if pieces[n-1].Next != entry.Version.Next {
		return 1, nil, true
	}
	entry, isWorthKeeping = a.compare(key, entry, a.versionOf(key, groupcache.Version{Next: entry.Version.Next, Dead: dead}))
	return n, entry, isWorthKeeping
}

// compare returns an entry if it has the groups of a version. Rows that have changed since the last
// read will probably change again. They are remembered only after two reads have seen the same version,
// so scattered updates cost no more than without the cache.
func (a *aggregateRead) compare(key groupcache.Key, entry *groupcache.Entry, now groupcache.Version) (_ *groupcache.Entry,
	isWorthKeeping bool) {
	switch {
	case entry == nil:
		return nil, true
	case entry.Version != now:
		a.cache.Put(key, &groupcache.Entry{Version: now, IsChanging: true})
		return nil, false
	case entry.IsChanging:
		return nil, true
	}
	return entry, false
}

// mayRemember reports whether the read uses the cache for rows that its bounds cut, or for others.
func (a *aggregateRead) mayRemember(isCut bool) bool {
	return a.cache != nil && (!isCut || a.plan.relative == relativeNothing)
}

func (a *aggregateRead) pieceKey(id catalog.TabletID, first *store.Piece) groupcache.Key {
	return groupcache.Key{Question: a.question.terms, Tablet: uint64(id), Source: first.Source, First: first.First, IsCut: first.IsCut}
}

// versionOf adds the bounds to a version, if they matter.
func (a *aggregateRead) versionOf(key groupcache.Key, v groupcache.Version) groupcache.Version {
	if key.IsCut {
		v.Bounds = a.question.bounds
	}
	return v
}

// sleepingGroups is the place of all groups of a sleeping tablet in the cache.
type sleepingGroups struct {
	key     groupcache.Key
	version groupcache.Version
}

// lookUpSleeping adds the groups of a sleeping tablet to the read if the cache has them. That needs only the
// catalog, so the tablet is not opened, and may be on another node. Otherwise keepAs, if not nil, is
// where they belong.
func (a *aggregateRead) lookUpSleeping(t *catalog.Tablet, scan *tabletScan) (isFound bool, keepAs *sleepingGroups) {
	if t == nil || t.Asleep == nil || scan.at < int64(t.Asleep.Last) {
		return false, nil
	}
	key := groupcache.Key{Question: a.question.terms, Tablet: uint64(t.ID), IsCut: !isInsideBounds(t, scan.plan)}
	if !a.mayRemember(key.IsCut) {
		return false, nil
	}

	version := a.versionOf(key, groupcache.Version{Closed: t.Asleep.Closed, Wakes: t.Wakes, Last: int64(t.Asleep.Last)})
	entry, isWorthKeeping := a.compare(key, a.cache.Get(key), version)
	if entry != nil {
		a.cache.Count(1, 0)
		a.sink.addFound(entry)
		return true, nil
	}
	a.cache.Count(0, 1)
	if !isWorthKeeping {
		return false, nil
	}
	return false, &sleepingGroups{key: key, version: version}
}

// collect calls add with the sink for a tablet's groups, and remembers them at keepAs, which may be nil.
func (a *aggregateRead) collect(keepAs *sleepingGroups, add func(*groupSink) error) error {
	if keepAs == nil || !a.cache.HasSpace() {
		return add(a.sink)
	}

	// A bound that cuts the tablet may slide, and then only its pieces are found again.
	sink := newSink(a.sink.state.newChild(), keepAs.key.IsCut)
	if err := add(sink); err != nil {
		return err
	}
	if err := sink.finish(); err != nil {
		return err
	}
	return sink.state.seal(keepAs.key, &groupcache.Entry{Version: keepAs.version})
}
