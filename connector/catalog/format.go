package catalog

// Data formats: what every node of the cluster can read.

import "context"

// A format defines what nodes send each other and write to their logs: the kinds of log entries,
// commands and manifests. Snapshot.Format is the newest one that every node supports. During a
// rolling upgrade it stays at the older release's format, and nodes write nothing newer. An older
// release rejects a catalog with a newer format.
//
// A new catalog has FirstFormat, and that of an older release may have any format below
// RollingFormat. The leader raises it at least that far before it plans anything, and a node is not
// ready until then. Apply still checks the older features (old_log.go): an old log must lead to the
// same state. A later feature (feature.go) must also be checked by whatever proposes or writes
// something of it.
const (
	FirstFormat  = 1
	NewestFormat = 11

	// RollingFormat is the oldest format from which a rolling upgrade starts. The handshake rejects a
	// node that does not support it, so every peer understands the messages of that format.
	RollingFormat = 10
)

// AwaitFormat waits until the catalog has at least a format, or until ctx is done.
func (c *Catalog) AwaitFormat(ctx context.Context, format int) error {
	for view := c.Snapshot(); view.Format < format; view = c.Snapshot() {
		select {
		case <-view.Superseded():
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

func (cmd RaiseFormat) apply(c *change) Result {
	old := c.view().Format
	switch {
	case cmd.Format > NewestFormat:
		return reject(Malformed, "format %d, want at most %d", cmd.Format, NewestFormat)
	case cmd.Format <= old:
		return c.unchanged()
	}
	c.edit().Format = cmd.Format
	c.upgrade(old)
	return c.done()
}
