package node

// Connects deletes and purges to the node.

import (
	"context"
	"errors"
	"io/fs"
	"path"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/http/routes"
	"nyala/connector/internal/job/erase"
	"nyala/connector/live"
)

func (n *Node) newEraser(engines *live.Server) (*erase.Server, *erase.Cleaner) {
	caches := erase.Caches{
		{Name: "the files and manifests for engines", Clear: func() error { engines.Forget(); return nil }},
		{Name: "the examples of rejected records", Clear: n.Connectors.forgetExamples},
		{Name: "the damaged catalog", Clear: n.data.removeDamagedCatalog},
	}
	return &erase.Server{
		System: n.System, Reader: n.Reader, Scheduler: n.scheduler, Peers: n.Peers, Runner: n.Jobs, Nodes: n.Cluster.Nodes,
		Config: func() *configs.Config { return n.Definition.Now().Config }, Times: n.Clocks.Times, WriteRows: n.Router.WriteRows,
		Replicas: n.Replicas, Logger: n.log, Active: n.Definition.Active, OptionsOf: n.ConnectorOptions, Caches: caches,
		Compact: func(ctx context.Context, view *catalog.Snapshot, t *catalog.Tablet) error {
			_, err := n.Routes.RunOnLeader(ctx, view, t, routes.Compact)
			return err
		},
	}, &erase.Cleaner{Set: n.Replicas, Failures: n.failures, Caches: caches}
}

func (s *connectors) forgetExamples() error {
	for _, running := range s.All() {
		running.ForgetExamples()
	}
	return nil
}

// removeDamagedCatalog removes the file that openCatalog has set aside, with a rebuild's error in it.
func (d *dataDirectory) removeDamagedCatalog() error {
	dir := path.Join(d.dir, catalogDir)
	err := d.fs.Remove(path.Join(dir, catalog.File+catalog.DamagedSuffix))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return errors.Join(err, d.fs.SyncDir(dir))
}
