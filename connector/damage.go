package connector

// Damage of a data directory: what the node repairs, and when it refuses to run.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path"
	"slices"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/disks"
	"nyala/connector/internal/replicas"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/vfs"
)

// What is damaged on a disk is one of three things.
//
//   - Files of tablets, manifests, the catalog's file: all of it is committed state that other
//     replicas have, too. The log and its votes are whole, so the replica may come back as what it
//     was, with a manifest that is not shorter than the log allows. It is mended in place, and
//     until then neither serves nor votes.
//   - The log: what this node acknowledged and voted for may be gone. Nobody can say what, so it
//     may not come back as what it was. The node refuses to start. With an empty directory it is
//     another incarnation and is rebuilt.
//   - The identity: without it nobody knows whose log that is. The same.

// dataDirectory finds out what of the node's data directory can be used.
type dataDirectory struct {
	fs        vfs.FS
	dir       string
	node      string
	others    []string // the other nodes of the cluster, which have copies of what it holds
	pageCache bool     // durability: page_cache
	log       *slog.Logger

	// catalogLost is why the catalog must come from another node, nil while it is here. open stores it,
	// and recoverCatalog resets it.
	catalogLost atomic.Pointer[error]
	// logLost is the damage of the log that was found while the node ran, nil if there is none.
	logLost atomic.Pointer[error]
}

func newDataDirectory(o *Options, self configs.ClusterNode, log *slog.Logger) *dataDirectory {
	d := &dataDirectory{fs: o.FS, dir: self.Data, node: self.ID, pageCache: o.Config.Node.Durability == configs.PageCache, log: log}
	for _, node := range o.Config.Cluster.Nodes {
		if node.ID != self.ID {
			d.others = append(d.others, node.ID)
		}
	}
	return d
}

// refused adds to the reason why a data directory cannot be used what to do about it.
func (d *dataDirectory) refused(err error) error {
	if !errors.Is(err, raftlog.ErrCorrupt) && !errors.Is(err, raftlog.ErrNotOurs) && !errors.Is(err, errIdentity) {
		return err
	}
	what := fmt.Sprintf("move %s away and start the node again, while the others run: it comes back as a new incarnation and gets all of its replicas from them", d.dir)
	if len(d.others) == 0 {
		what = fmt.Sprintf("there is no other node to get it from; keep %s, and see `nyala check %s` for what is damaged", d.dir, d.dir)
	}
	return fmt.Errorf("connector: node %s cannot use its data directory: %w; what to do: %s", d.node, err, what)
}

// used tells whether the data directory has tablets or a catalog. Then it must have a log, too.
func (d *dataDirectory) used(set *disks.Set) (bool, error) {
	for _, dir := range append(set.Working(), path.Join(d.dir, tabletsDir), path.Join(d.dir, catalogDir)) {
		some, err := anyFile(d.fs, dir)
		if some != "" || err != nil {
			return true, err
		}
	}
	return false, nil
}

// compareAges refuses a log that is older than a manifest: an older copy of it lacks votes and
// acknowledged entries. An entry is applied after it was synced here. So the log has all that a
// manifest has, unless the manifest came from another replica. With durability: page_cache a power
// cut may also take the log's end, which that mode accepts.
//
// It returns the tablets whose files are here.
func (d *dataDirectory) compareAges(raft *raftlog.Log, c *catalog.Catalog, set *disks.Set) (map[store.ID]bool, error) {
	whole, err := set.Scan(func(f disks.Found) error {
		next := raft.Next(raftlog.GroupID(f.ID))
		if f.Index == 0 || next > f.Index || f.Restored || d.pageCache {
			return nil
		}
		return d.refused(fmt.Errorf("connector: log %s at group %d: its next entry is %d, but %s/manifest has all up to %d: the log is an older copy, or lost its end: %w",
			path.Join(d.dir, walDir), f.ID, next, f.Dir, f.Index, raftlog.ErrNotOurs))
	})
	if err != nil {
		return nil, err
	}
	// The catalog's file and its log: a file that was lost shows only here.
	first := raft.Begin(raftlog.GroupID(catalog.SystemTablet))
	if at := c.Durable().Index; d.catalogLost.Load() == nil && at+1 < first {
		err = d.loseCatalog(fmt.Errorf("connector: %s at 0: it has all up to %d, but the log begins at %d: the file is missing, or an older copy",
			path.Join(d.dir, catalogDir, catalog.File), at, first))
	}
	return whole, err
}

// loseLog remembers damage of the log that was found while the node ran, which ends the node. The
// next start says the same.
func (d *dataDirectory) loseLog(why error) {
	why = d.refused(why)
	d.logLost.Store(&why)
}

// openCatalog reads the catalog. A damaged file is put aside, to come from another node.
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
	if len(d.others) == 0 {
		return fmt.Errorf("connector: node %s cannot use its catalog, and there is no other node to get it from: %w", d.node, why)
	}
	d.log.Error("the catalog is damaged, it comes from another node", "error", why)
	d.catalogLost.Store(&why)
	return nil
}

// recoverCatalog gets a lost catalog from another node, before this node takes part in the system
// group. The copy must reach at least to where the log here begins.
func (d *dataDirectory) recoverCatalog(ctx context.Context, raft *raftlog.Log, c *catalog.Catalog, self Identity, phase *phase) error {
	why := d.catalogLost.Load()
	if why == nil {
		return nil
	}
	phase.set(fmt.Sprintf("waiting for a node that gives its catalog: %v", *why))
	least := max(raft.Begin(raftlog.GroupID(catalog.SystemTablet)), 1) - 1
	return wait.Retry(ctx, 100*time.Millisecond, time.Second, func() error {
		var errs []error
		for _, node := range d.others {
			m, err := replicas.AskManifest(ctx, raft, node, raftlog.GroupID(catalog.SystemTablet), least)
			if err == nil {
				err = checkOwnCatalog(m, self, node)
			}
			if err == nil {
				err = c.Restore(catalog.Durable(m.Durable), m.Manifest)
			}
			if err == nil {
				d.log.Info("catalog comes from another node", "from", node, "index", m.Durable.Index)
				d.catalogLost.Store(nil)
				return nil
			}
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
}

// checkOwnCatalog rejects the catalog of a cluster that this node is not a member of. Without its own
// catalog the node has no cluster id that a handshake could compare.
func checkOwnCatalog(m replicas.Manifest, self Identity, from string) error {
	members, err := raftlog.DecodeMembers(m.Durable.Members)
	if err == nil && !slices.ContainsFunc(members, func(m raftlog.Member) bool { return m.Node == self.Node && m.Incarnation == self.Incarnation }) {
		err = fmt.Errorf("connector: the catalog of %s does not list this data directory", from)
	}
	return err
}
