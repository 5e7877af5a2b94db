package live

// The records that a tablet had at an instant, for other packages.

import (
	"context"

	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/store"
)

// Positions returns store.Tablet.Positions of any replica, for an instant up to the settled timestamp.
// horizon is the start of that replica's history. The caller must not change the list.
func (s *Server) Positions(ctx context.Context, t *read.Settled, id catalog.TabletID, at int64,
) (_ []store.Position, horizon int64, _ error) {
	q := listingRequest{Table: t.Table.ID, Version: t.Table.Schema.Version, Tablet: id, At: at, Settled: t.Timestamp, NoFiles: true}
	l, err := s.list(ctx, t.View, q)
	if err != nil {
		return nil, 0, err
	}
	return l.Positions, l.Horizon, nil
}
