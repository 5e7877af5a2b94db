package folders

// Reads of the tablets of a round's snapshot.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"nyala/connector/export"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// tablet is a tablet of a snapshot, with its bucket under the table's first hash rule.
type tablet struct {
	export.Tablet
	bucket, buckets int
}

// tabletsOf returns the tablets of a snapshot, which lists those of each range in the order of their buckets.
func tabletsOf(s *export.Snapshot) []tablet {
	inRange := map[int64]int{}
	for _, t := range s.Tablets {
		inRange[t.Low]++
	}

	var all []tablet
	seen, splits := map[int64]int{}, s.Schema.Splits()
	for _, t := range s.Tablets {
		all = append(all, tablet{Tablet: t, bucket: seen[t.Low] / splits, buckets: inRange[t.Low] / splits})
		seen[t.Low]++
	}
	return all
}

// byColumn returns the column that decides the period of a row.
func (r *round) byColumn() schema.Column {
	s := r.snapshot.Schema
	return s.Columns[s.Key[r.index.By]]
}

// rowsOf returns a request for some columns of the table's rows that belong in a folder.
func (r *round) rowsOf(period span, columns []schema.Column) query.Request {
	q := query.Request{Columns: schema.Names(columns), Count: len(columns) == 0}
	if r.index.hasPeriods() {
		name := r.byColumn().Name
		q.Where = []string{
			fmt.Sprintf(`"%s" >= '%s'`, name, timeText(max(period.Start, r.index.KeptFrom))),
			fmt.Sprintf(`"%s" <= '%s'`, name, timeText(period.End-1)),
		}
	}
	return q
}

func timeText(at int64) string { return time.UnixMicro(at).UTC().Format(time.RFC3339Nano) }

// scan visits the batches of a request to one tablet, as of the snapshot.
func (r *round) scan(ctx context.Context, t tablet, q query.Request, visit func(*batch.Batch) error) error {
	q.Tablet = t.ID
	q.At = r.snapshot.Timestamp
	in, err := r.Source.Rows(ctx, r.Export.Table, q)
	if err == nil {
		err = r.each(in, visit)
	}
	if err != nil {
		return fmt.Errorf("tablet %d: %w", t.ID, err)
	}
	return nil
}

// each visits the batches of a stream that have rows, and closes it.
func (r *round) each(in query.Stream, visit func(*batch.Batch) error) error {
	err := read.Each(in, func(b *batch.Batch) error {
		r.Progress()
		if b.Rows == 0 {
			return nil
		}
		return visit(b)
	})
	return errors.Join(err, in.Close())
}

// count returns the number of rows of a tablet.
func (r *round) count(ctx context.Context, t tablet) (rows int64, err error) {
	err = r.scan(ctx, t, query.Request{Count: true}, func(b *batch.Batch) error {
		rows += int64(b.Rows)
		return nil
	})
	return rows, err
}
