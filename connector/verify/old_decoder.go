package verify

// Differences in the records that only an older release's decoder has decided.

import (
	"slices"

	"nyala/connector/api"
	"nyala/ingest"
)

// olderRecords knows which records those are. Their differences are counted as
// api.Verification.OlderRelease, unless the run is strict.
//
// An extra row or a wrong total names no record. Each older record that has led to no row here may have led
// to one such difference, so these are judged last, and all alike.
type olderRecords struct {
	below        map[sourceInRun]int64 // the end of those records
	withoutRow   int64                 // those that were filtered, or whose row or dead letter is missing
	unattributed []found               // at most Options.Limit
	kinds        map[string]int64      // the count of all unattributed differences
}

// sourceInRun has an index of Run.sources, and a run as in splitOffset.
type sourceInRun struct{ source, run int }

// ofRecords are the kinds of difference that another outcome of a record can cause.
var ofRecords = []string{api.MissingRow, api.OtherRow, api.DeletedRow, api.MissingLetter, api.OtherLetter, api.ExtraLetter}

func (o *olderRecords) note(index int, s *source, in *ingest.Reread) {
	if !in.OfOlderRelease {
		return
	}
	if o.below == nil {
		o.below = map[sourceInRun]int64{}
		o.kinds = map[string]int64{}
	}
	run, _ := splitOffset(s.base)
	at := sourceInRun{index, run}
	o.below[at] = max(o.below[at], in.Span.Next)
	o.withoutRow += int64(in.Skipped)
}

// deferToOlder reports whether it has taken a difference, because an older decoder may explain it.
func (r *Run) deferToOlder(f found) bool {
	o := &r.older
	switch {
	case r.o.strict || o.below == nil:
		return false

	case f.kind == api.ExtraRow || f.kind == api.OtherTotal:
		o.kinds[f.kind]++
		if len(o.unattributed) < r.o.Limit {
			o.unattributed = append(o.unattributed, f)
		}
		return true

	case slices.Contains(ofRecords, f.kind) && f.offset < o.below[sourceInRun{f.source, f.run}]:
		r.result.OlderRelease++
		if f.kind == api.MissingRow || f.kind == api.MissingLetter {
			o.withoutRow++
		}
		return true
	}
	return false
}

// judgeUnattributed must run after the comparison.
func (r *Run) judgeUnattributed() {
	o, v := &r.older, &r.result
	count := o.kinds[api.ExtraRow] + o.kinds[api.OtherTotal]
	if count <= o.withoutRow {
		v.OlderRelease += count
		return
	}

	v.Differences += count
	for kind, n := range o.kinds {
		v.Kinds[kind] += n
	}
	r.found = append(r.found, o.unattributed[:min(len(o.unattributed), r.o.Limit-len(r.found))]...)
}
