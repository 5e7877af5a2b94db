package coldstore

// The request that writes a tablet's manifest.

import (
	"bytes"
	"context"
	"time"

	"nyala/connector/export/place"
)

// replaceLimit is enough for the manifest of a tablet with millions of dead rows.
const replaceLimit = time.Minute

// Replace creates a small file, or replaces it atomically. location is in the directory of a tablet.
func (c *Client) Replace(ctx context.Context, location string, content []byte) error {
	to, name := Split(location)
	return c.request(ctx, to, "write", replaceLimit, func(ctx context.Context, p place.Place) error {
		return place.Write(ctx, p, name, bytes.NewReader(content))
	})
}
