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
	if !first.IsFinal || !a.mayRemember(first.Cuts) {
		return 1, nil, false
	}
	place := a.placeOfPiece(id, first)
	entry := a.cache.Get(place.key)
	if entry == nil {
		return 1, nil, true
	}

	// The entry may have several pieces. It is of no use if a bound has reached one of them since.
	place.version.Dead = first.Dead
	for n = 1; n < len(pieces) && pieces[n].First < entry.Version.Next && pieces[n].IsFinal && pieces[n].Follows(&pieces[n-1]); n++ {
		place.version.Dead += pieces[n].Dead
	}
	if pieces[n-1].Next != entry.Version.Next {
		return 1, nil, true
	}
	place.version.Next = entry.Version.Next
	entry, isWorthKeeping = a.compare(entry, place)
	return n, entry, isWorthKeeping
}

// compare returns an entry if it has the groups of a version. Rows that have changed since the last
// read will probably change again. They are remembered only after two reads have seen the same version,
// so scattered updates cost no more than without the cache.
func (a *aggregateRead) compare(entry *groupcache.Entry, now cachePlace) (_ *groupcache.Entry, isWorthKeeping bool) {
	switch {
	case entry == nil:
		return nil, true
	case entry.Version != now.version:
		a.cache.Put(now.key, &groupcache.Entry{Version: now.version, IsChanging: true})
		return nil, false
	case entry.IsChanging:
		return nil, true
	}
	return entry, false
}

// mayRemember reports whether the read uses the cache for rows that these bounds cut.
func (a *aggregateRead) mayRemember(cuts store.BoundSet) bool {
	return a.cache != nil && a.plan.relative&relativity(cuts) == 0
}

// cachePlace is where the groups of some rows belong in the cache.
type cachePlace struct {
	key     groupcache.Key
	version groupcache.Version
}

// placeOf returns the part of a place that the question and the tablet determine.
func (a *aggregateRead) placeOf(id catalog.TabletID, cuts store.BoundSet) cachePlace {
	bounds := a.question.digestOfCuts(cuts)
	return cachePlace{
		key:     groupcache.Key{Question: a.question.terms, Tablet: uint64(id), Cuts: bounds.key},
		version: groupcache.Version{Bounds: bounds.version},
	}
}

// placeOfPiece returns the place of an entry that starts with a piece. Its version has no rows yet.
func (a *aggregateRead) placeOfPiece(id catalog.TabletID, first *store.Piece) cachePlace {
	place := a.placeOf(id, first.Cuts)
	place.key.Source, place.key.First = first.Source, first.First
	return place
}

// lookUpSleeping adds the groups of a sleeping tablet to s if the cache has them. That needs only the
// catalog, so the tablet is not opened, and may be on another node. Otherwise keepAs, if not nil, is
// where they belong.
func (s *groupSink) lookUpSleeping(t *catalog.Tablet, scan *tabletScan) (isFound bool, keepAs *cachePlace) {
	a := s.state.read
	if t == nil || t.Asleep == nil || scan.at < int64(t.Asleep.Last) {
		return false, nil
	}
	bounds, _ := store.SplitBounds(scan.plan.Schema, scan.plan.Where)
	cuts := cutsOfTablet(t, scan.plan.Schema, bounds)
	if !a.mayRemember(cuts) {
		return false, nil
	}

	place := a.placeOf(t.ID, cuts)
	place.version.Closed, place.version.Wakes, place.version.Last = t.Asleep.Closed, t.Wakes, int64(t.Asleep.Last)
	entry, isWorthKeeping := a.compare(a.cache.Get(place.key), place)
	if entry != nil {
		a.cache.Count(1, 0)
		s.addFound(entry)
		return true, nil
	}
	a.cache.Count(0, 1)
	if !isWorthKeeping {
		return false, nil
	}
	return false, &place
}

// collect calls add with the sink for a tablet's groups, and remembers them at keepAs, which may be nil.
func (s *groupSink) collect(keepAs *cachePlace, add func(*groupSink) error) error {
	if keepAs == nil || !s.state.read.cache.HasSpace() {
		return add(s)
	}

	// A bound that cuts the tablet may slide, and then only its pieces are found again.
	isCut := keepAs.key.Cuts != groupcache.Digest{}
	sink := newSink(s.state.newChild(), isCut)
	if err := add(sink); err != nil {
		return err
	}
	if err := sink.finish(); err != nil {
		return err
	}
	return sink.state.seal(keepAs.key, &groupcache.Entry{Version: keepAs.version})
}
