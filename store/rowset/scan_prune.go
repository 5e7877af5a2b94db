package rowset

// Skips the pages that a scan's predicates rule out.

import "github.com/parquet-go/parquet-go/format"

// add adds rows of a row group to the scan, without those that the column indexes or the Bloom filters
// rule out.
func (s *Scan) add(g *rowGroup, rows interval) error {
	left := []interval{rows}
	for i := range s.ids {
		// All rows have the default of a column that the file lacks, so one test decides.
		predicate := s.options.Where.matchers[i]
		own := s.file.column(predicate.column)
		if own == nil {
			if !s.constantMatches(i) {
				return nil
			}
			continue
		}
		if len(left) == 0 {
			return nil
		}

		// A wide file would have to load the chunk's metadata, which costs more than a few rows.
		few := s.options.Cached && rows.next-rows.first <= scanBatchRows
		if few && s.file.wide {
			continue
		}
		chunk, err := s.file.chunk(g, own.first, forRead)
		if err != nil {
			return err
		}

		// Filters and deferred indexes are read from the file, which costs more than a few rows.
		if !s.options.Cached && s.file.bloomExcludes(chunk, physicalOf(own.Type), predicate.wanted) {
			return nil
		}
		if own.children != nil || (chunk.deferred != nil && few) {
			continue
		}

		// The chunk's bounds are tested before those of its pages, because they need no column
		// index. Both have the file's type, and the column may have been widened since. The matcher
		// is a copy, so the Filter does not change.
		predicate.typ = own.Type
		if lo, hi, ok := chunk.chunkBounds(own); ok && !predicate.mayMatch(lo, hi, true, int64(g.rows), chunk.meta.Statistics.NullCount) {
			return nil
		}
		index, err := s.file.columnIndex(chunk, own)
		if err != nil {
			return err
		}
		if index != nil {
			left = intersect(left, predicate.matchingPages(g, chunk, index, rows))
		}
	}

	s.todo = append(s.todo, left...)
	return nil
}

// matchingPages returns the pages with some of the rows whose bounds do not exclude a match.
func (m *matcher) matchingPages(g *rowGroup, c *columnChunk, x *format.ColumnIndex, rows interval) (may Spans) {
	for p, last := c.find(rows.first-g.first), c.find(rows.next-1-g.first); p <= last; p++ {
		first, next := c.rowsOf(p, g.rows)
		if m.mayMatch(x.MinValues[p], x.MaxValues[p], !x.NullPages[p], int64(next-first), x.NullCounts[p]) {
			may = may.Add(g.first+first, g.first+next)
		}
	}
	return may
}

// constantMatches evaluates predicate i on a column that the file does not have.
func (s *Scan) constantMatches(i int) bool {
	c := constantColumn(&s.options.Where.columns[i], 1)
	selection := []uint64{1}
	s.options.Where.matchers[i].apply(&c, 0, 1, selection, 0)
	return selection[0] != 0
}

func intersect(a, b []interval) (out []interval) {
	for len(a) > 0 && len(b) > 0 {
		if first, next := max(a[0].first, b[0].first), min(a[0].next, b[0].next); first < next {
			out = append(out, interval{first: first, next: next})
		}
		if a[0].next < b[0].next {
			a = a[1:]
		} else {
			b = b[1:]
		}
	}
	return out
}
