package offsets

// Searching a log for the records of a Tail.

// Search finds a Tail in another log, such as a mirror. The caller adds that log's data records in
// order, starting with the first one whose timestamp is at least From. A search takes constant time for
// each record.
type Search struct {
	tail   Tail
	wanted Stretch
	factor uint64 // shift of the wanted length

	// isHead means that the first record added is the first one of the log. The log may then start in
	// the middle of the tail, because it was copied after the original had deleted its older records.
	isHead bool
	now    int64   // milliseconds since 1970
	all    Stretch // every record added
	run    Stretch // the last records that have the same timestamp
	open   []start // where a match may have started, oldest first
	recent [TailRecent]uint64

	complete []int64 // the last offset of each occurrence of both stretches
	anchored []int64 // the same for the newer stretch alone, from the start of its timestamp
	partial  []int64 // the same for the recent records alone, in a log that starts inside the tail
	alike    int64   // the last record that equals the tail's last one
	alikes   int     // how many do
	newer    int64   // the first record that is newer than all stored ones; -1: none
}

// start is the state of Search.all before a record with the wanted timestamp.
type start struct {
	records int64
	hash    uint64
}

// occurrencesMax bounds the occurrences that a search lists. Two already make it ambiguous.
const occurrencesMax = 8

// Found is the result of a Search.
type Found struct {
	// Ends has the offset of the tail's last record in each occurrence, of which it lists a few.
	Ends []int64
	// Alike is the offset of the only record that equals the tail's last one, or -1. If nothing matches,
	// for example because compaction has removed other records, it is the best guess.
	Alike int64
	// Newer is the offset of the first record that is newer than all stored ones, or -1. If it precedes
	// the match, then something besides the mirror has written to the log.
	Newer int64
}

// From returns the timestamp at which a search for the tail starts, in milliseconds.
func (t Tail) From() int64 { return t.Both().Time }

// skewMax is how much later than the last record an earlier one is believed to be, in milliseconds.
const skewMax = 10_000

// Until returns the time up to which the records below the tail were produced, in milliseconds. It
// allows for producers whose clocks differ, but ignores a timestamp that is far in the future.
func (t Tail) Until() int64 {
	if t.Latest-t.Newer.Time > skewMax {
		return t.Newer.Time
	}
	return max(t.Latest, t.Newer.Time)
}

// NewSearch returns a search for a tail that is not empty. isHead reports whether the first record that
// will be added is the first one of its log. A timestamp after now is wrong, so it does not count as newer.
func NewSearch(t Tail, isHead bool, now int64) *Search {
	wanted := t.Both()
	return &Search{tail: t, wanted: wanted, factor: shift(wanted.Records), isHead: isHead, now: now, newer: -1}
}

// Add examines the next record.
func (s *Search) Add(r Record) {
	if r.Time == s.wanted.Time {
		s.open = append(s.open, start{s.all.Records, s.all.Hash})
	}
	s.all.Add(r)
	if len(s.open) > 0 && s.all.Records-s.open[0].records == s.wanted.Records {
		hash := (s.all.Hash + stretchPrime - multiply(s.open[0].hash, s.factor)) % stretchPrime
		if hash == s.wanted.Hash && len(s.complete) < occurrencesMax {
			s.complete = append(s.complete, r.Offset)
		}
		s.open = s.open[1:]
	}
	if r.Time != s.run.Time {
		s.run = Stretch{}
	}
	s.run.Add(r)
	mayLackStart := s.isHead && s.run.Records == s.all.Records
	if s.tail.Unique && s.run == s.tail.Newer && !mayLackStart && len(s.anchored) < occurrencesMax {
		s.anchored = append(s.anchored, r.Offset)
	}
	copy(s.recent[1:], s.recent[:])
	s.recent[0] = r.Hash
	if r.Hash == s.tail.Recent[0] {
		s.alike, s.alikes = r.Offset, s.alikes+1
		if s.endsPartialTail() && len(s.partial) < occurrencesMax {
			s.partial = append(s.partial, r.Offset)
		}
	}
	if r.Time > s.tail.Latest && r.Time <= s.now && s.newer < 0 {
		s.newer = r.Offset
	}
}

// endsPartialTail reports whether the log starts inside the tail, and its records so far end as the
// tail does. A log that has the tail's first record does not count: it is a mirror that lags, and would
// match wherever a few values repeat.
func (s *Search) endsPartialTail() bool {
	if s.tail.Unique && s.all.Time != s.tail.Newer.Time { // the log has the start of the newer stretch
		return false
	}
	if !s.isHead || s.all.First == s.wanted.First || s.all.Records >= s.wanted.Records {
		return false
	}
	for i, hash := range s.recent {
		if hash != 0 && hash != s.tail.Recent[i] {
			return false
		}
	}
	return true
}

// Found returns what the records so far contain, by the strongest evidence that they have.
func (s *Search) Found() Found {
	found := Found{Alike: -1, Newer: s.newer}
	if s.alikes == 1 {
		found.Alike = s.alike
	}
	switch {
	case len(s.anchored) > len(s.complete): // a mirror may have repeated only the newer stretch
		found.Ends = s.anchored
	case len(s.complete) > 0:
		found.Ends = s.complete
	default:
		found.Ends = s.partial
	}
	return found
}
