package node

// Advances ledgers to where a restored backup has records, after a move to a mirror (catalog.Ahead).

import (
	"context"

	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/offsets"
)

// prepareRun implements control.Leader.RecordSkips. It writes what a seek's run needs before its settings
// version is activated.
func (n *Node) prepareRun(ctx context.Context, k *catalog.Connector) error {
	writer := ingest.TableWriter{Router: n.systemTables.router, Write: n.systemTables.router.WriteRows}
	segments := map[uint64][]offsets.Segment{}
	for _, a := range k.Carried {
		source := a.Source(k.Name)
		start, _ := n.Catalog.Begun(source)
		for _, tablet := range a.Tablets {
			segments[uint64(tablet)] = append(segments[uint64(tablet)], offsets.Segment{
				Source: source.InRun(k.Run), Start: start, Settings: k.Coming.Version, Range: offsets.Range{First: start, Next: a.Next},
			})
		}
	}
	if err := writer.Advance(ctx, k.Table, segments); err != nil {
		return err
	}
	return n.systemTables.recordSkips(ctx, k)
}
