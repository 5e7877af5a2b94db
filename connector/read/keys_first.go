package read

// Splits an ordered read with a small limit at the key where it will probably end.

import (
	"context"
	"time"

	"nyala/connector/catalog"
	"nyala/store"
)

const (
	// firstKeysTimeout is how long a read waits for that key. The disk may hang.
	firstKeysTimeout = 500 * time.Millisecond
	// boundBytesMax keeps the key from filling the URLs of requests to other nodes.
	boundBytesMax = 4 * kib
)

// keysFirst returns consecutive scans that together have the rows of scan. The first usually reaches
// the limit, and reads no other row's columns.
//
// Only this node's replicas contribute keys, so there is no further round trip. The other tablets can
// only add rows to the first part, and their nodes split it again.
func (r *Reader) keysFirst(ctx context.Context, tablets []catalog.TabletID, scan tabletScan) []tabletScan {
	if !scan.ordered || !isSmall(scan.limit) || scan.keys != nil || int64(scan.plan.KeysAtMost()) <= scan.limit || scan.plan.Keys != nil {
		return []tabletScan{scan}
	}
	ctx, cancel := context.WithTimeout(ctx, firstKeysTimeout)
	defer cancel()
	found := make(chan []byte, 1)
	r.Go(func(context.Context) {
		growStack()
		found <- r.firstKeysBound(ctx, tablets, scan)
	})
	var bound []byte
	select {
	case bound = <-found:
	case <-ctx.Done():
	}
	if bound == nil || len(bound) > boundBytesMax {
		return []tabletScan{scan}
	}
	lower, upper := scan, scan
	lower.plan, upper.plan = new(*scan.plan), new(*scan.plan)
	lower.plan.To, upper.plan.From = bound, bound
	if scan.descending {
		return []tabletScan{upper, lower}
	}
	return []tabletScan{lower, upper}
}

// firstKeysBound returns store.FirstKeys.Bound of the local replicas.
func (r *Reader) firstKeysBound(ctx context.Context, tablets []catalog.TabletID, scan tabletScan) []byte {
	var first store.FirstKeys
	for _, id := range tablets {
		local, running := r.Node.Replica(id)
		var err error
		if !running {
			local.Tablet, err = r.Node.Asleep(id)
		}
		if err == nil && local.Tablet != nil {
			err = first.Add(local.Tablet, scan.options(local.Tablet))
		}
		if err != nil || ctx.Err() != nil { // the scan reports the error, or reads another replica
			return nil
		}
	}
	return first.Bound()
}
