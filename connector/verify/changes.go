package verify

// Records that are more than a row: they keep values, or empty the table. And rows written by hand.

import (
	"errors"
	"slices"

	"nyala/store/batch"
)

// errKept ends a run that has met records which keep columns that Options.Kept lacks, or the first
// scopedTruncation. The hash of a row cannot be taken apart afterwards, and to hash each column by
// itself from the start would multiply the digests of all tables.
var errKept = errors.New("verify: records keep further columns")

// noteKept notes which columns the rows of records keep.
func (r *Run) noteKept(b *batch.Batch) {
	for i := range b.Columns {
		if b.Columns[i].Kept != nil && !slices.Contains(r.kept, i) {
			r.kept = append(r.kept, i)
		}
	}
}

// hashParts returns the hashes of the rows of b without the columns of Options.Kept. Each of these
// is hashed by itself, for add.
func (r *Run) hashParts(b *batch.Batch) []uint64 {
	r.noteKept(b)
	for i := range r.o.Kept {
		r.parts[i] = append(r.parts[i][:0], r.hash.hash(b, r.o.Kept[i:i+1])...)
	}
	return r.hash.hash(b, r.columns)
}

// add takes the digest of a row of b, and one for each column of Options.Kept. For such a column a
// record that keeps it is an insert: its own value counts only if there is no row.
func (r *Run) add(d digest, b *batch.Batch, row int) error {
	err := r.buckets.add(&d)
	for i := 0; i < len(r.o.Kept) && err == nil; i++ {
		part := d
		part.part, part.row = uint16(i+1), r.parts[i][row]
		if d.op != batch.Delete && b.Columns[r.o.Kept[i]].IsKept(row) {
			part.op = batch.Insert
		}
		err = r.buckets.add(&part)
	}
	return err
}

// withoutKeeping drops the records that surely kept a column: they follow a row of their own source,
// which no other source deletes.
func withoutKeeping(records []digest) []digest {
	var out []digest
	othersDelete := false
	for i, d := range records {
		if i == 0 || records[i-1].source != d.source {
			othersDelete = slices.ContainsFunc(records, func(o digest) bool { return o.op == batch.Delete && o.source != d.source })
		} else if d.op == batch.Insert && records[i-1].op != batch.Delete && !othersDelete {
			continue
		}
		out = append(out, d)
	}
	return out
}

// addTruncation takes a record that deletes all rows. Of the settled ones of a source only the last
// one matters.
func (r *Run) addTruncation(at uint32, offset int64, scope batch.Scope) {
	d := digest{offset: offset, kind: recordKind, op: batch.Delete, source: at, open: offset >= r.sources[at].CompleteBelow}
	if !scope.All() {
		r.noteScoped(d, scope)
		return
	}
	if !d.open {
		r.truncations = slices.DeleteFunc(r.truncations, func(o digest) bool { return o.source == at })
	}
	r.truncations = append(r.truncations, d)
}

// withTruncations adds them to the records of one key and part, which like has, as deletes.
func (r *Run) withTruncations(records []digest, like digest) []digest {
	if len(r.truncations) == 0 {
		return records
	}
	records = slices.Clip(records)
	for _, d := range r.truncations {
		d.key, d.part = like.key, like.part
		records = append(records, d)
	}
	sortDigests(records)
	return records
}

// byHand tells whether a write by hand may explain a verdict. Nobody keeps which keys were written,
// but each row that was explains one at most.
func (r *Run) byHand(v verdict) bool {
	left := &r.written
	if v == missing {
		left = &r.deleted
	}
	if v == doubled || *left == 0 {
		return false
	}
	*left--
	return true
}
