package read

// Reads for a verification of recent records.

import (
	"context"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/read/query"
)

// WrittenSince is Tablet for the rows that were written after since. s must be settled through the log.
func (r *Reader) WrittenSince(ctx context.Context, s *Settled, id catalog.TabletID, plan *query.Plan, since int64) (query.Stream, error) {
	if content := contentOf(s.View, id); content != nil && int64(content.Last) <= since {
		return &rowCount{}, nil
	}
	return r.openTablet(ctx, id, tabletScan{plan: plan, at: s.Timestamp, since: since, localUntil: time.Now().Add(localTimeout)})
}

// ReplacedSince is WrittenSince for the rows that existed at since, and were replaced or deleted later.
func (r *Reader) ReplacedSince(ctx context.Context, s *Settled, id catalog.TabletID, plan *query.Plan, since int64) (query.Stream, error) {
	if content := contentOf(s.View, id); content != nil && int64(content.Last) <= since {
		return &rowCount{}, nil
	}
	scan := tabletScan{plan: plan, at: s.Timestamp, since: since, deleted: true, localUntil: time.Now().Add(localTimeout)}
	return r.openTablet(ctx, id, scan)
}

// WithKeys is Tablet for the rows with some encoded keys, which must be sorted and distinct, and
// within query.KeyBytesMax.
func (r *Reader) WithKeys(ctx context.Context, s *Settled, id catalog.TabletID, plan *query.Plan, keys [][]byte) (query.Stream, error) {
	return r.openTablet(ctx, id, tabletScan{plan: plan, at: s.Timestamp, keys: keys, localUntil: time.Now().Add(localTimeout)})
}
