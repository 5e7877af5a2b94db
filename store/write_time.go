package store

// Fills the column that has the time at which each row was last written.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/schema"
)

// setWriteTimes gives the rows of an entry its timestamp, whatever their writer has put there. Only the
// copy of a rebuild keeps its times, except for those that are null or 0.
//
// A reader that has seen a time has read at that timestamp or later, and no entry gets a timestamp that a
// read has made final. So all later writes have higher times. That would not hold for a writer's clock.
//
// The bytes of the entry belong to the log, so only the parsed column is replaced. An entry from before
// the column was added gets one. It returns the memory of the column.
func setWriteTimes(p *batch.Parsed, s *schema.Schema, at Timestamp) (bytes int64) {
	position := s.WriteTimeColumn()
	if position < 0 {
		return 0
	}
	column, times := &s.Columns[position], slices.Repeat([]int64{at}, p.Batch.Rows)
	given := p.Batch.Find(position, column.ID)
	if given != nil && len(p.Segments) > 0 && p.Segments[0].Source.OfRebuild() {
		for row := range times {
			if v := given.Value(row); !v.Null && v.Int != 0 {
				times[row] = v.Int
			}
		}
	}
	filled := batch.Column{ID: column.ID, Type: column.Type, Rows: len(times), Values: batch.BytesOf(times)}
	if given != nil {
		*given = filled
	} else {
		p.Batch.Columns = append(p.Batch.Columns, filled)
	}
	return int64(len(filled.Values))
}
