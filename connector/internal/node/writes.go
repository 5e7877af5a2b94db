package node

// Connects direct writes to the node.

import (
	"context"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/write"
	"nyala/ingest"
)

func (n *Node) newWriteServer() *write.Server {
	return write.New(write.Options{
		Context: n.Context, Self: n.Member(),
		Tables: func() []configs.Table { return n.Definition.Now().Config.Tables }, Now: n.Clocks.Now,
		Barrier: func(ctx context.Context, _ int64) (*catalog.Snapshot, error) { return n.System.Current(ctx) },
		Acquire: n.acquire, Release: n.Tablets.Budget().Release, MemoryBytes: n.options.Config.Node.MemoryBytes,
		DiskFull: n.disks.Reason,
		Propose: func(ctx context.Context, c catalog.Command) (*catalog.Snapshot, error) {
			ctx, cancel := context.WithTimeout(ctx, n.System.Timeout())
			defer cancel()
			return n.System.Commit(ctx, c)
		},
		Writer: func(view *catalog.Snapshot) ingest.TableWriter {
			return ingest.TableWriter{Router: &sameTables{n.Router, view}, Write: n.Router.WriteRows, EntryRows: n.options.EntryRows}
		},
	})
}
