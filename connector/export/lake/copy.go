package lake

// Copying the live rows of exported files into new ones.

import (
	"context"
	"errors"
	"fmt"
	"io"

	"nyala/connector/export"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// copyRows writes the rows of some generations of a tablet as the files of one, with the current columns.
// It omits their dead rows, and those that purge selects, which may be nil.
func (a *attempt) copyRows(ctx context.Context, purge *Purge, generations ...generation) ([]file, error) {
	var searches []*search
	for _, g := range generations {
		s := newSearch(g)
		if err := a.readDeletes(ctx, s); err != nil {
			return nil, err
		}
		searches = append(searches, s)
	}
	return a.copyLiveRows(ctx, purge, searches...)
}

// copyLiveRows is copyRows for generations whose dead rows are marked.
func (a *attempt) copyLiveRows(ctx context.Context, purge *Purge, searches ...*search) (_ []file, err error) {
	s := a.snapshot.Schema
	var streams []query.Stream
	for _, dead := range searches {
		streams = append(streams, a.liveRows(ctx, purge, dead))
	}

	in := streams[0]
	if len(streams) > 1 {
		if in, err = query.NewMerge(s, s.Columns, s.Columns, streams); err != nil {
			return nil, err
		}
	}
	return a.writeStream(ctx, in)
}

// liveRows reads the rows of a generation that are neither marked as dead nor selected by purge, which may be nil.
func (a *attempt) liveRows(ctx context.Context, purge *Purge, dead *search) query.Stream {
	columns := a.snapshot.Schema.Columns
	return &surviving{Stream: a.readExported(ctx, columns, dead.generation), columns: columns, dead: dead, purge: purge}
}

// readExported reads columns of exported files, including their dead rows.
func (a *attempt) readExported(ctx context.Context, columns []schema.Column, generations ...generation) query.Stream {
	var names []string
	for _, g := range generations {
		for _, f := range g.Files {
			names = append(names, f.Name)
		}
	}
	return watched{export.ReadFiles(ctx, a.Place, names, columns), a}
}

// surviving is a stream of the rows of a generation that are neither dead nor purged.
type surviving struct {
	query.Stream
	columns []schema.Column
	dead    *search
	purge   *Purge // may be nil
	read    int64
}

// Next implements query.Stream. It fails unless the files have as many rows as the state says, because the
// positions of the dead rows would be those of others.
func (s *surviving) Next() (*batch.Batch, error) {
	for {
		b, err := s.Stream.Next()
		isShort := errors.Is(err, io.EOF) && s.read < s.dead.rows
		if isShort || (err == nil && s.read+int64(b.Rows) > s.dead.rows) {
			return nil, fmt.Errorf("%s and the files after it do not have %d rows: %w", s.dead.Files[0].Name, s.dead.rows, errDiffers)
		} else if err != nil {
			return nil, err
		}

		b = s.filter(b)
		if b.Rows > 0 {
			return b, nil
		}
	}
}

func (s *surviving) filter(b *batch.Batch) *batch.Batch {
	purged := s.purge.rowsOf(b)
	live := make([]int, 0, b.Rows)
	for row := range b.Rows {
		if !s.dead.isDead(s.read+int64(row)) && purged[row/64]>>(row%64)&1 == 0 {
			live = append(live, row)
		}
	}
	s.read += int64(b.Rows)
	if len(live) == b.Rows {
		return b
	}

	out := batch.NewBuilder(s.columns, len(live))
	for i := range out.Columns {
		for _, row := range live {
			out.Columns[i].AppendCell(&b.Columns[i], row)
		}
	}
	return new(out.View())
}
