package verify

// Records that keep column values or truncate the table or one source table, and direct writes.

import (
	"errors"
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// errKept ends a run that has found kept columns that Options.Kept lacks, or the first
// scopedTruncation. A row's hash cannot be split afterwards, and hashing each column separately
// from the start would multiply the digests of all tables.
var errKept = errors.New("verify: records keep further columns")

// isHashed reports whether a row has what one record has in a column. Totals are computed instead, and no
// record has a write time.
func isHashed(c *schema.Column) bool { return c.Merge == "" && !c.IsWriteTime }

// noteKept records which columns the rows of b keep.
func (r *Run) noteKept(b *batch.Batch) {
	for i := range b.Columns {
		if b.Columns[i].Kept != nil {
			r.noteKeptColumn(i)
		}
	}
}

func (r *Run) noteKeptColumn(position int) {
	if !r.byCell && isHashed(&r.o.Table.Schema.Columns[position]) && !slices.Contains(r.kept, position) {
		r.kept = append(r.kept, position)
	}
}

// hashParts returns the hashes of the rows of b, excluding the columns of Options.Kept. It hashes
// each of those separately, for add.
func (r *Run) hashParts(b *batch.Batch) []uint64 {
	r.noteKept(b)
	for i := range r.o.Kept {
		r.parts[i] = append(r.parts[i][:0], r.hash.hash(b, r.o.Kept[i:i+1])...)
	}
	return r.hash.hash(b, r.columns)
}

// anyValue is the hash of a patch. Its result depends on all earlier records, so it is not checked.
const anyValue = 0

// add adds the digest of a row of b, and one for each column of Options.Kept. For such a column, a
// record that keeps it acts as an insert: its own value counts only if no row exists.
func (r *Run) add(d digest, b *batch.Batch, row int) error {
	if r.interval != nil {
		return r.addChange(d, b, row)
	}
	if d.kind == recordKind && deletesFamily(r.o.Table.Schema, b, row) {
		d.key = familyKey(d.key)
	}
	if r.searching() {
		if !r.window.pending.mayHave(d.key) {
			return nil
		}
		d.counted = false
	}
	if d.kind == recordKind {
		if err := r.addTimes(d, b, row); err != nil {
			return err
		}
	}
	if r.byCell {
		return r.addCells(d, b, row)
	}
	err := r.buckets.addWith(&d, r.totals.encode(b, row))
	for i := 0; i < len(r.o.Kept) && err == nil; i++ {
		part := d
		part.part, part.row = uint16(i+1), r.parts[i][row]
		if k := &b.Columns[r.o.Kept[i]]; d.op != batch.Delete && k.IsPatch(row) {
			part.row = anyValue
		} else if d.op != batch.Delete && k.IsKept(row) {
			part.op = batch.Insert
		} else if d.op != batch.Delete && r.expiry.mayKeep(k.ID) {
			part.open = true
		}
		err = r.buckets.add(&part)
	}
	return err
}

// withoutKeeping drops the records that certainly kept a column: those that follow a row of their
// own source that no other source deletes.
func withoutKeeping(records []digest) []digest {
	var out []digest
	othersDelete, exists := false, false
	for i, d := range records {
		if i == 0 || records[i-1].source != d.source {
			othersDelete = slices.ContainsFunc(records, func(o digest) bool { return o.op == batch.Delete && o.source != d.source })
			exists = false
		} else if d.op == batch.Insert && exists && !othersDelete {
			continue
		}
		exists = d.op != batch.Delete && (exists || !d.open)
		out = append(out, d)
	}
	return out
}

// addTruncation adds a record that deletes all rows. Only a source's last applied truncation
// matters.
func (r *Run) addTruncation(s *source, at uint32, offset int64, scope batch.Scope) {
	d := digest{offset: s.base + offset, kind: recordKind, op: batch.Delete, source: at, open: offset >= s.CompleteBelow}
	if !scope.All() {
		r.noteScoped(d, scope)
		return
	}
	if !d.open {
		r.truncations = slices.DeleteFunc(r.truncations, func(o digest) bool { return o.source == at && o.offset <= d.offset })
	}
	r.truncations = append(r.truncations, d)
}

// withTruncations adds the truncations, as deletes, to the records with the key and part of like.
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

// explainedByWrite reports whether a direct write may explain a verdict. The written keys are not
// recorded, but each written row explains at most one verdict. After a delete, a later insert or
// an older version wins, and the columns that the next record keeps are empty.
func (r *Run) explainedByWrite(v verdict, kept bool) bool {
	inserts := slices.ContainsFunc(r.evidence, func(e evidence) bool { return e.inserts })
	left := &r.written
	switch {
	case v == doubled, r.written+r.deleted == r.either:
		return false
	case v == missing && len(r.expiry.columns) > 0: // a written time may have let it expire
		r.either++
		return true
	case v == missing && !r.byCell:
		left = &r.deleted
	case v == differs && inserts, v != extra && (kept || r.versionColumn >= 0):
		r.either++
		return true
	}
	if *left == 0 {
		return false
	}
	*left--
	return true
}

// scopedTruncation is such a truncation. A digest does not identify its row's source table, so a
// first run only finds these truncations, and a second run applies them to each record as it is
// read.
type scopedTruncation struct {
	digest // without a key
	scope  batch.Scope
}

// noteScoped records a scoped truncation. Only the last applied one of a source and scope matters.
func (r *Run) noteScoped(d digest, scope batch.Scope) {
	if !d.open {
		r.scoped = slices.DeleteFunc(r.scoped, func(t scopedTruncation) bool {
			return t.source == d.source && t.offset <= d.offset && t.scope.Equal(&scope)
		})
	}
	r.scoped = append(r.scoped, scopedTruncation{d, scope})
}

// mustRestart reports whether the run has found what it should have known from the start. A search
// finds earlier truncations in each round.
func (r *Run) mustRestart() bool {
	if r.interval != nil { // it compares only the columns with a merge rule
		return false
	}
	return len(r.kept) > len(r.o.Kept) || len(r.scoped) > 0 && r.o.scoped == nil || r.window != nil && len(r.scoped) > len(r.o.scoped)
}

// addRecord adds the digest of a record's row. If a truncation has certainly deleted the row, the
// record counts as a delete, which does not affect a later row with that key from another source
// table.
func (r *Run) addRecord(d digest, b *batch.Batch, row int) error {
	d.version = r.versionOf(b, row)
	for i := 0; i < len(r.o.scoped) && d.op != batch.Delete; i++ {
		switch t := &r.o.scoped[i]; {
		case t.source == d.source && t.offset < d.offset, !t.scope.Covers(b, row):
		case t.source == d.source && !t.open:
			d.op, d.version = batch.Delete, batch.NoVersion
		default:
			possible := t.digest
			possible.key, possible.open = d.key, true
			if err := r.add(possible, b, row); err != nil {
				return err
			}
		}
	}
	return r.add(d, b, row)
}
