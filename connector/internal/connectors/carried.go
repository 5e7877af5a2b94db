package connectors

// Advances ledgers to where a restored backup has records, after a move to a mirror (catalog.Ahead).

import (
	"context"

	"nyala/connector/catalog"
	"nyala/connector/internal/job/gaps"
	"nyala/offsets"
)

// PrepareRun implements control.Leader.RecordSkips. It writes what a seek's run needs before its settings
// version is activated.
func (s *Set) PrepareRun(ctx context.Context, k *catalog.Connector) error {
	segments := map[uint64][]offsets.Segment{}
	for _, a := range k.Carried {
		source := a.Source(k.Name)
		start, _ := s.Catalog.Begun(source)
		for _, tablet := range a.Tablets {
			segments[uint64(tablet)] = append(segments[uint64(tablet)], offsets.Segment{
				Source: source.InRun(k.Run), Start: start, Settings: k.Coming.Version, Range: offsets.Range{First: start, Next: a.Next},
			})
		}
	}
	if err := s.Router.Writer().Advance(ctx, k.Table, segments); err != nil {
		return err
	}
	return gaps.Write(ctx, s.Router, k)
}
