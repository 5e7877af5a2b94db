package verify

// A verification of only the records and rows since some time: when a key is decided.

import (
	"context"
	"errors"
	"slices"

	"nyala/store/batch"
)

// pendingWords is the size of the filter of pending keys, 1 MiB. A false positive costs only a digest.
const pendingWords = 1 << 17

// pending describes the keys that a comparison has left undecided.
type pending struct {
	filter          []uint64
	unread          int64 // their rows must be looked up
	present, absent int64 // earlier records may explain their rows, or that they have none
}

func (p *pending) add(key [2]uint64) {
	bit := key[0] ^ key[1]
	p.filter[bit/64%pendingWords] |= 1 << (bit % 64)
}

func (p *pending) mayHave(key [2]uint64) bool {
	bit := key[0] ^ key[1]
	return p.filter[bit/64%pendingWords]&(1<<(bit%64)) != 0
}

// compareWindow judges the keys of the window, and reads more until all are decided.
func (r *Run) compareWindow(ctx context.Context) error {
	w := r.window
	searched := int64(-1) // the keys of the last search
	for round := 0; ; round++ {
		err := r.compareRound(ctx, round)
		switch p := w.pending; {
		case err != nil || p.unread+p.present+p.absent == 0:
			return err
		case p.unread > 0:
			err = r.lookUpOlder(ctx)
		case p.present+p.absent == searched && !r.o.strict && p.present <= r.written && p.absent <= r.deleted:
			r.result.ByHand += searched // a search for direct writes would always read everything
			return nil
		default:
			searched, err = p.present+p.absent, r.searchEarlier(ctx)
		}
		if err != nil {
			return err
		}
	}
}

// compareRound judges the keys that are decided, and moves the others to new buckets.
func (r *Run) compareRound(ctx context.Context, round int) error {
	w, from := r.window, r.buckets
	more := w.nextRound()
	w.pending = pending{filter: make([]uint64, pendingWords)}
	r.buckets = newBuckets(&r.o, 3*from.added+more*r.rowsPerRecord()*r.digestsPerRecord(), from.fold)
	r.buckets.round = round + 1
	err := r.eachKey(ctx, from, func(list []digest) error {
		if round == 0 && !slices.ContainsFunc(list, r.inWindow) || round > 0 && !hasKind(list, pendingKind) {
			return nil
		}
		return r.decide(list, round == 0, more > 0)
	})
	return errors.Join(err, from.close())
}

// inWindow is false for a replayed dead letter, which only serves to explain a row.
func (r *Run) inWindow(d digest) bool {
	return d.kind != recordKind && d.kind != timeKind || r.ours(r.sources[d.source].Source.Source)
}

func hasKind(list []digest, k kind) bool {
	return slices.ContainsFunc(list, func(d digest) bool { return d.kind == k })
}

// decide judges the digests of one key, or postpones them. earlier is whether records are left to search.
func (r *Run) decide(all []digest, first, earlier bool) error {
	w, recent := r.window, hasKind(all, rowKind)
	switch {
	case all[0].kind == badKind || all[0].kind == letterKind:
		r.judgeKey(all)
		return nil
	case !recent && first:
		return r.postpone(all, &w.pending.unread)
	case !recent && !hasKind(all, lookedUpKind): // Kafka has deleted its record in the meantime
		r.result.NotCheckable++
		return nil
	}
	r.scratch = appendComparable(r.scratch[:0], r.expiry.split(all), recent)
	list, exists := r.scratch, hasKind(r.scratch, rowKind)
	if earlier {
		var decided bool
		r.highest = highestVersion(list)
		list, decided = r.decidedParts(list, recent)
		if !decided && exists {
			return r.postpone(all, &w.pending.present)
		} else if !decided {
			return r.postpone(all, &w.pending.absent)
		}
	}
	if len(list) < len(r.scratch) {
		w.OlderValues++
	}
	if exists && !recent {
		r.result.Rows++
	}
	r.judgeKey(list)
	return nil
}

func (r *Run) postpone(list []digest, counter *int64) error {
	*counter++
	r.window.pending.add(list[0].key)
	if r.o.Table.Schema.Qualifiers > 0 {
		r.window.pending.add(familyKey(list[0].key))
	}
	err := r.buckets.add(&digest{key: list[0].key, kind: pendingKind})
	for i := 0; i < len(list) && err == nil; i++ {
		if list[i].kind != pendingKind {
			err = r.buckets.add(&list[i])
		}
	}
	return err
}

// appendComparable appends a key's records and its row, which may have been looked up many times.
func appendComparable(out, all []digest, recent bool) []digest {
	for i, d := range all {
		if d.kind == olderKind && !recent && (i == 0 || all[i-1] != d) {
			d.kind = rowKind
		}
		if d.kind == recordKind || d.kind == rowKind {
			out = append(out, d)
		}
	}
	return out
}

// decidedParts removes the parts of a key that the window's records rightly left unchanged. It reports
// false if any other part does not match. recent is whether the row was written in the window.
func (r *Run) decidedParts(list []digest, recent bool) (out []digest, decided bool) {
	out, recorded := list[:0], hasKind(list, recordKind)
	for len(list) > 0 {
		part := leading(list, func(d digest) bool { return d.part == list[0].part })
		records := leading(part, func(d digest) bool { return d.kind == recordKind })
		rows, column := part[len(records):], part[0].part > 0
		v, _, _ := r.judge(r.withTruncations(records, part[0]), rows, column && !r.byCell)
		switch {
		case v == doubled, v == fine && len(rows) == 0 && !r.byCell:
			return append(out, list...), true
		case v == fine:
			out = append(out, part...)
		case len(rows) == 0 || !recorded || recent && !column || slices.ContainsFunc(records, rows[0].replacedBy):
			return nil, false
		case !column:
			return nil, true
		}
		list = list[len(part):]
	}
	return out, true
}

// replacedBy reports whether a record would certainly have changed this row.
func (d *digest) replacedBy(record digest) bool {
	return !record.open && record.op != batch.Insert && !loses(record, d.version)
}

// leading returns the first digests of a list for which a condition holds.
func leading(list []digest, holds func(digest) bool) []digest {
	n := 0
	for n < len(list) && holds(list[n]) {
		n++
	}
	return list[:n]
}
