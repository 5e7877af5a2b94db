package store

// Fills the column that has the time at which each row was last written.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// setWriteTimes gives the rows of an entry its timestamp, whatever their writer has put there. Only the
// copy of a rebuild keeps its times, except for those that are null or 0. It returns the entry's timestamp,
// which it raises to the highest of them: no row has a write time after its insert time.
//
// A reader that has seen a time has read at that timestamp or later, and no entry gets a timestamp that a
// read has made final. So all later writes have higher times. That would not hold for a writer's clock.
//
// The bytes of the entry belong to the log, so only the parsed column is replaced. An entry from before
// the column was added gets one.
func (s *state) setWriteTimes(p *batch.Parsed, at Timestamp) Timestamp {
	table := s.schema
	position := table.WriteTimeColumn()
	if position < 0 {
		return at
	}
	column := &table.Columns[position]
	times := slices.Repeat([]int64{at}, p.Batch.Rows)
	given := p.Batch.Find(position, column.ID)
	if given != nil && len(p.Segments) > 0 && p.Segments[0].Source.OfRebuild() {
		for row := range times {
			if v := given.Value(row); !v.Null && v.Int != 0 {
				times[row] = v.Int
				at = max(at, v.Int)
			}
		}
	}
	filled := batch.Column{ID: column.ID, Type: column.Type, Rows: len(times), Values: batch.BytesOf(times)}
	if given != nil {
		*given = filled
	} else {
		p.Batch.Columns = append(p.Batch.Columns, filled)
	}
	s.mem.bytes.Add(int64(len(filled.Values)))
	return at
}

// LowestWriteTime returns a time below which no write time satisfies some predicates, or 0. A file or a
// tablet whose rows were all inserted before that time has no matching row.
func LowestWriteTime(s *schema.Schema, where []rowset.Predicate) (lowest Timestamp) {
	for _, p := range where {
		if position := s.PositionOf(p.Column); position < 0 || !s.Columns[position].IsWriteTime {
			continue
		}
		switch p.Op {
		case rowset.Greater:
			lowest = max(lowest, p.Values[0].Int+1)
		case rowset.GreaterEqual, rowset.Equal:
			lowest = max(lowest, p.Values[0].Int)
		}
	}
	return lowest
}
