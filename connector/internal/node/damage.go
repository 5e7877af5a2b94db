package node

// Data directory damage: what the node repairs, and when it cannot run.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/disks"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/replicas"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/vfs"
)

// There are three kinds of damage on disk.
//
//   - Tablet files, manifests and the catalog file hold committed state that other replicas also
//     have. The log and its votes are intact, so the replica may keep its identity, with a manifest
//     no older than the log allows. It is repaired in place, and neither serves nor votes until
//     then.
//   - If the log is damaged, this node may have lost acknowledgements and votes. It cannot know
//     which, so it must not keep its identity, and it does not start. With an empty directory it is
//     a new incarnation and is rebuilt.
//   - If the identity is damaged, the log's owner is unknown. This is treated like a damaged log.

// dataDirectory determines which parts of the node's data directory are usable.
type dataDirectory struct {
	fs        vfs.FS
	dir       string
	node      string
	nodes     *directory.Directory // the others hold copies of its data
	pageCache bool                 // durability: page_cache
	log       *slog.Logger

	// catalogLost is why the catalog must be fetched from another node, or nil if it is intact.
	// open sets it, and recoverCatalog resets it.
	catalogLost atomic.Pointer[error]
	// logLost is log damage found at run time, or nil.
	logLost atomic.Pointer[error]
}

func newDataDirectory(o *Options, self configs.ClusterNode, nodes *directory.Directory, log *slog.Logger) *dataDirectory {
	pageCache := o.Config.Node.Durability == configs.PageCache
	return &dataDirectory{fs: o.FS, dir: self.Data, node: self.ID, nodes: nodes, pageCache: pageCache, log: log}
}

// withRemedy adds the remedy to an error that makes the data directory unusable.
func (d *dataDirectory) withRemedy(err error) error {
	if !errors.Is(err, raftlog.ErrCorrupt) && !errors.Is(err, raftlog.ErrNotOurs) && !errors.Is(err, errIdentity) {
		return err
	}
	what := fmt.Sprintf("move %s away and restart the node while the others are running: it rejoins as a new incarnation and copies all "+
		"its replicas from them", d.dir)
	if len(d.nodes.Others()) == 0 {
		what = fmt.Sprintf("there is no other node to copy it from; keep %s, and run `nyala check %s` to see what is damaged", d.dir, d.dir)
	}
	return fmt.Errorf("connector: node %s cannot use its data directory: %w; what to do: %s", d.node, err, what)
}

// used reports whether the data directory has tablets or a catalog. If so, it must also have a log.
func (d *dataDirectory) used(set *disks.Set) (bool, error) {
	for _, dir := range append(set.Working(), path.Join(d.dir, tabletsDir), path.Join(d.dir, catalogDir)) {
		some, err := anyFile(d.fs, dir)
		if some != "" || err != nil {
			return true, err
		}
	}
	return false, nil
}

// checkLogAge rejects a log that is older than a manifest, because a stale log lacks votes and
// acknowledged entries. An entry is applied only after it was synced locally, so the log covers
// every manifest that did not come from another replica. With durability: page_cache, a power cut
// may also lose the log's tail, which that mode accepts.
//
// It returns the tablets whose files are on this node.
func (d *dataDirectory) checkLogAge(raft *raftlog.Log, c *catalog.Catalog, set *disks.Set) (map[store.ID]bool, error) {
	whole, err := set.Scan(func(f disks.Found) error {
		next := raft.Next(raftlog.GroupID(f.ID))
		if f.Index == 0 || next > f.Index || f.Restored || d.pageCache {
			return nil
		}
		return d.withRemedy(fmt.Errorf("connector: log %s at group %d: its next entry is %d, but %s/manifest covers up to %d: the log is "+
			"an older copy, or lost its end: %w",
			path.Join(d.dir, walDir), f.ID, next, f.Dir, f.Index, raftlog.ErrNotOurs))
	})
	if err != nil {
		return nil, err
	}
	// Compare the catalog file with its log. Nothing else detects a lost file.
	first := raft.Begin(raftlog.GroupID(catalog.SystemTablet))
	if at := c.Durable().Index; d.catalogLost.Load() == nil && at+1 < first {
		err = d.loseCatalog(fmt.Errorf(
			"connector: %s at 0: it covers entries up to %d, but the log begins at %d: the file is missing, or an older copy",
			path.Join(d.dir, catalogDir, catalog.File), at, first))
	}
	return whole, err
}

// loseLog records log damage found at run time, which stops the node. The next start reports the
// same error.
func (d *dataDirectory) loseLog(why error) {
	why = d.withRemedy(why)
	d.logLost.Store(&why)
}

// openCatalog reads the catalog. A damaged file is moved aside, and the catalog is later fetched
// from another node.
func (d *dataDirectory) openCatalog(reached func(catalog.Point)) (*catalog.Catalog, error) {
	o := catalog.Options{FS: d.fs, Dir: path.Join(d.dir, catalogDir), Logger: d.log, Reached: reached}
	c, err := catalog.Open(o)
	if err == nil || !errors.Is(err, catalog.ErrCorrupt) {
		return c, err
	}
	if err := d.loseCatalog(err); err != nil {
		return nil, err
	}
	name := path.Join(o.Dir, catalog.File)
	if err := d.fs.Rename(name, name+catalog.DamagedSuffix); err != nil {
		return nil, fmt.Errorf("connector: %w", err)
	}
	if err := d.fs.SyncDir(o.Dir); err != nil {
		return nil, fmt.Errorf("connector: %w", err)
	}
	return catalog.Open(o)
}

func (d *dataDirectory) loseCatalog(why error) error {
	if len(d.nodes.Others()) == 0 {
		return fmt.Errorf("connector: node %s cannot use its catalog, and there is no other node to copy it from: %w", d.node, why)
	}
	d.log.Error("the catalog is damaged, fetching it from another node", "error", why)
	d.catalogLost.Store(&why)
	return nil
}

// recoverCatalog fetches a lost catalog from another node, before this node joins the system group.
// The copy must reach at least to the start of the local log.
func (d *dataDirectory) recoverCatalog(ctx context.Context, raft *raftlog.Log, c *catalog.Catalog, self Identity, phase *phase) error {
	why := d.catalogLost.Load()
	if why == nil {
		return nil
	}
	phase.set(fmt.Sprintf("waiting to copy the catalog from another node: %v", *why))
	least := max(raft.Begin(raftlog.GroupID(catalog.SystemTablet)), 1) - 1
	return wait.Retry(ctx, 100*time.Millisecond, time.Second, func() error {
		var errs []error
		for _, node := range d.nodes.Others() {
			m, err := replicas.RequestManifest(ctx, raft, node, raftlog.GroupID(catalog.SystemTablet), least)
			if err == nil {
				err = checkOwnCatalog(m, self, node)
			}
			if err == nil {
				err = c.Restore(catalog.Durable(m.Durable), m.Manifest)
			}
			if err == nil {
				d.log.Info("catalog copied from another node", "from", node, "index", m.Durable.Index)
				d.catalogLost.Store(nil)
				return nil
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
}

// checkOwnCatalog rejects the catalog of a cluster that this node is not a member of. Without its
// own catalog, the node has no cluster id for the handshake to compare.
func checkOwnCatalog(m replicas.Manifest, self Identity, from string) error {
	members, err := raftlog.DecodeMembers(m.Durable.Members)
	if err == nil &&
		!slices.ContainsFunc(members, func(m raftlog.Member) bool { return m.Node == self.Node && m.Incarnation == self.Incarnation }) {
		err = fmt.Errorf("connector: the catalog of %s does not list this data directory", from)
	}
	return err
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
