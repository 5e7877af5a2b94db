package coldstore

// Tests of a destination before it is used.

import (
	"context"
	"fmt"

	"nyala/connector/export/place"
	"nyala/connector/internal/stall"
)

// Probe tests whether this node can keep cold ranges at a destination; see place.Probe. Its files are
// among the claims, which the sweeps of all releases ignore.
func (c *Client) Probe(ctx context.Context, to string) (place.Findings, error) {
	d, err := c.open(to)
	if err != nil {
		return place.Findings{}, err
	}
	owner := c.options.Catalog().ColdRoot(to) + "/" + ownerDirectory
	return place.Probe(ctx, owner, c.placeOptions(d.settings), place.Guarantees{Exclusive: true})
}

// probeIfNew precedes each write. It covers the buckets that no apply has tested: those of a first start
// from a file, and those that were unreachable. A bucket that has a claim is in use, and must stay usable.
func (c *Client) probeIfNew(ctx context.Context, d *destination) error {
	c.mu.Lock()
	passed := d.passedProbe
	c.mu.Unlock()
	if passed || !place.IsS3(d.to) || c.lastClaim(d.to) != "" {
		return nil
	}

	err := stall.Run(ctx, "it", readLimit, func(ctx context.Context) error {
		_, err := c.Probe(ctx, d.to)
		return err
	})
	if err != nil {
		return fmt.Errorf("%s cannot be used: %w", d.to, err)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	d.passedProbe = true
	return nil
}
