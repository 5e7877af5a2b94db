package verify

// Decides which rows a key's records allow, and whether the table has one of them.

import (
	"slices"

	"nyala/store/batch"
)

// verdict is the result of comparing a key's rows with its records.
type verdict uint8

const (
	fine      verdict = iota
	unchecked         // not checkable: a record that Kafka has deleted may explain it
	missing           // a required row is absent
	differs           // the row matches none of the candidates
	extra             // no record explains the row
	doubled           // the key has more than one row
	deleted           // the row exists, but the last record deleted it
)

// evidence is what is known of a source besides its records.
type evidence struct {
	inserts bool // it has inserts: the first wins
	upserts bool // it has upserts: the last wins. A connector whose settings were changed may have both
	deletes bool // it may have deletions
	lost    bool // Kafka has deleted some of its records that may be in the table
	holes   bool // Kafka has deleted some of them anywhere: its topic is compacted
	unknown bool // nothing is known of its records: no connector that writes the table has it
}

// judge compares the rows of one key with its records, which are sorted by source and offset. If
// the row is missing or differs, culprit is the position of the expected record, or -1 if there is
// none.
//
// Records of one source take effect in order, but sources are not ordered relative to each other,
// so each source has its own candidates for the row. For upserts, they are the last applied record
// and any open record after it. For inserts, it is the first record. The last candidate to arrive
// wins. An insert wins only if no row exists yet: after an applied upsert, no insert can win unless
// some record deletes.
func judge(records, rows []digest, sources []evidence) (v verdict, culprit int) {
	if len(rows) > 1 {
		return doubled, -1
	}
	j := judgement{sources: sources, culprit: -1}
	for at := 0; at < len(records); {
		end := at + 1
		for end < len(records) && records[end].source == records[at].source {
			end++
		}
		j.take(records[at:end], at)
		at = end
	}
	j.finish()
	switch {
	case len(rows) == 0 && j.mayBeAbsent(), len(rows) == 1 && j.mayBe(rows[0].row):
		return fine, -1
	case j.lostExplains(len(rows) == 1):
		return unchecked, -1
	case len(rows) == 0:
		return missing, j.culprit
	case j.culprit < 0:
		return extra, -1
	case records[j.culprit].op == batch.Delete:
		return deleted, j.culprit
	}
	return differs, j.culprit
}

// judgement gathers the candidates of all sources.
type judgement struct {
	sources []evidence
	applied []uint32 // sources with an applied upsert or delete

	lasts, firsts []digest // candidates from upsert sources, and from insert sources
	upserted      bool     // some upsert or delete is applied
	present       bool     // some record is applied
	deletes       bool     // some record deletes
	culprit       int
}

// take adds the records of one source. at is the position of the first one.
func (j *judgement) take(records []digest, at int) {
	applied := 0
	for applied < len(records) && !records[applied].open {
		applied++
	}
	j.deletes = j.deletes || slices.ContainsFunc(records, isDelete)
	if applied > 0 {
		j.present = true
	}
	last := applied - 1 // the last applied record that is not an insert
	for last >= 0 && records[last].op == batch.Insert {
		last--
	}
	if last >= 0 {
		if !j.upserted {
			j.culprit = at + last
		}
		j.upserted = true
		j.applied = append(j.applied, records[0].source)
		j.lasts = append(j.lasts, records[last:]...)
		return
	}
	if applied > 0 && j.culprit < 0 {
		j.culprit = at
	}
	for _, d := range records {
		if d.op == batch.Insert {
			j.firsts = append(j.firsts, d)
		} else {
			j.lasts = append(j.lasts, d)
		}
	}
}

// finish drops the inserts that cannot have won.
func (j *judgement) finish() {
	switch {
	case j.deletes: // any insert may have come after a deletion
	case j.upserted:
		j.firsts = nil
	default:
		n := 0
		for i, d := range j.firsts {
			if i == 0 || d.source != j.firsts[i-1].source {
				j.firsts[n] = d
				n++
			}
		}
		j.firsts = j.firsts[:n]
	}
}

func (j *judgement) mayBeAbsent() bool {
	return !j.present || slices.ContainsFunc(j.lasts, isDelete)
}

func (j *judgement) mayBe(row uint64) bool {
	writes := func(d digest) bool { return (d.row == row || d.part > 0 && d.row == anyValue) && !isDelete(d) }
	return slices.ContainsFunc(j.lasts, writes) || slices.ContainsFunc(j.firsts, writes)
}

// lostExplains reports whether records that Kafka has deleted may explain a row's presence or
// absence. They are older than the remaining records, except in a compacted topic. Only a deletion
// can explain an absent row.
func (j *judgement) lostExplains(there bool) bool {
	for i, e := range j.sources {
		switch {
		case e.unknown, e.holes && (there || e.deletes):
			return true
		case !e.lost:
		case e.inserts && there && (!j.upserted || j.deletes):
			return true
		case e.upserts && !slices.Contains(j.applied, uint32(i)) && (there || e.deletes):
			return true
		}
	}
	return false
}

func isDelete(d digest) bool { return d.op == batch.Delete }
