package erase

// The Cleaner, which does a node's part of a purge.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/job"
	"nyala/connector/internal/status"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/store"
	"nyala/store/schema"
)

// Cleaner removes from a node's disks whatever predates a purge and is no longer needed. It checks
// each step in the directories, and keeps no state, so it starts over after a restart.
//
// The tablets come first. A replica that is catching up still receives old entries, which must not
// reach the new files of the log.
type Cleaner struct {
	*replicas.Set
	Failures *status.Failures
	Caches   Caches

	progress atomic.Pointer[job.Progress] // of the latest attempt, with the last error of a step
	wasClean atomic.Bool                  // no purge was due at some time since the node started
}

// jobs implements job.Source. Each node that has yet to clean its disks has a job, and this node has
// one that renews its log.
func (c *Cleaner) jobs(view *catalog.Snapshot) []job.Spec {
	jobs := []job.Spec{c.renewLogJob(c.System.Self.Node)}
	for _, n := range view.Nodes {
		if n.PurgeDue == 0 || n.Name == c.System.Self.Node && n.Member() != c.System.Self {
			continue
		}
		jobs = append(jobs, job.Spec{
			Kind: catalog.JobCleanup, Key: n.Name, Subject: "the disks of node " + n.Name, Node: n.Name, Config: n.PurgeDue,
			Required: "the node has purged rows until it is done",
			Step: func(ctx context.Context, a *job.Attempt) error {
				c.progress.Store(&a.Progress)
				c.clean(ctx, a.View, n.PurgeDue)
				return ctx.Err()
			},
		})
	}
	return jobs
}

// awaitClean returns once no purge is due on this node, or ctx is done. The catalog must have caught up.
func (c *Cleaner) awaitClean(ctx context.Context) {
	for view := c.System.Catalog.Snapshot(); ctx.Err() == nil; view = c.System.Catalog.Snapshot() {
		if c.due(view) == 0 {
			c.wasClean.Store(true)
			return
		}
		view.AwaitChange(ctx, time.Hour)
	}
}

func (c *Cleaner) due(view *catalog.Snapshot) uint64 {
	if n, ok := view.Node(c.System.Self.Node); ok && n.Member() == c.System.Self {
		return n.PurgeDue
	}
	return 0
}

// purging returns what an unfinished purge waits for, or "". missed reports that it began before the
// node started, or that the node does not know yet.
func (c *Cleaner) purging() (waits string, missed bool) {
	if c.due(c.System.Catalog.Snapshot()) == 0 {
		return "", !c.wasClean.Load()
	}
	return cmp.Or(cmp.Or(c.progress.Load(), &job.Progress{}).Current(), "starting"), !c.wasClean.Load()
}

// notReady keeps a node that has missed a purge from serving until it has done its part.
func (c *Cleaner) notReady() string {
	switch waits, missed := c.purging(); {
	case !missed:
		return ""
	case waits == "":
		return "its catalog is catching up"
	default:
		return "it is finishing a purge that it missed: " + waits
	}
}

// report adds an unfinished purge to the node's status.
func (c *Cleaner) report(out *api.Local) {
	out.Purging, _ = c.purging()
	if out.Purging == "" {
		return
	}
	out.Notes = append(out.Notes, "a purge is in progress: "+out.Purging)
	for _, r := range c.All() {
		out.PurgeBytes += r.Tablet.PurgeBytes()
	}
}

// checkRead rejects a read of a purged table, or of any if table is "", on a node that missed the
// purge. Its replicas may still have the rows in their history.
func (c *Cleaner) checkRead(table string) error {
	if waits, missed := c.purging(); missed && waits != "" && (table == "" || wasPurged(c.System.Catalog.Snapshot(), table)) {
		return web.Errorf(http.StatusServiceUnavailable, "not_ready", "the node is finishing a purge: retry, or use another node")
	}
	return nil
}

func wasPurged(view *catalog.Snapshot, table string) bool {
	_, purged := view.LastPurge(table)
	return purged || inEveryPurge(table)
}

func inEveryPurge(table string) bool {
	return table == schema.DeadLettersTable || table == schema.ReplaysTable
}

func mayHavePurged(view *catalog.Snapshot, table string, id catalog.TabletID) bool {
	return inEveryPurge(table) || view.PurgeScope.Includes(id) && wasPurged(view, table)
}

func (c *Cleaner) clean(ctx context.Context, view *catalog.Snapshot, due uint64) {
	began := time.Now()
	for _, t := range view.ReplicasOn(c.System.Self) {
		if table, ok := view.TableByID(t.Table); ok && mayHavePurged(view, table.Name, t.ID) {
			var index uint64
			c.until(ctx, fmt.Sprint("tablet ", t.ID), func(ctx context.Context) error { return c.sweep(ctx, t.ID, &index) })
		}
	}
	c.until(ctx, "old replicas", c.dropLeftovers)
	c.until(ctx, "the log", func(context.Context) error { return c.Log.Retire() })
	c.until(ctx, "the log", c.clearLog)
	c.until(ctx, "the caches", c.Caches.clear)
	if ctx.Err() == nil {
		c.Logger.Info("purge done on this node", "took", time.Since(began))
	}
	c.until(ctx, "the catalog", func(ctx context.Context) error {
		_, err := c.System.Commit(ctx, catalog.FinishPurge{Member: c.System.Self, Due: due})
		return err
	})
	c.progress.Store(nil)
}

// until repeats a step until it succeeds. Once ctx is done, no step runs.
func (c *Cleaner) until(ctx context.Context, what string, step func(context.Context) error) {
	for pauses := wait.Doubling(20*time.Millisecond, time.Second); ctx.Err() == nil; wait.Sleep(ctx, pauses.NextBackOff()) {
		attempt, cancel := context.WithTimeout(ctx, 3*c.System.Timeout())
		err := step(attempt)
		cancel()
		c.Failures.Attempted(workPurge, what, err)
		if err == nil {
			return
		}
		c.progress.Load().Step(what + ": " + strings.ReplaceAll(err.Error(), "\n", ": "))
	}
}

// placed returns a tablet if it has a replica on this node.
func (c *Cleaner) placed(id catalog.TabletID) (t *catalog.Tablet, ok bool) {
	if t, ok = c.System.Catalog.Snapshot().Tablet(id); ok {
		_, ok = t.Replica(c.System.Self)
	}
	return t, ok
}

// sweep cleans a tablet's directory. Its first attempt sets index to the end of the leader's log.
func (c *Cleaner) sweep(ctx context.Context, id catalog.TabletID, index *uint64) error {
	t, ok := c.placed(id)
	switch {
	case !ok:
		return nil
	case t.MayLag(c.System.Self) && c.System.Catalog.Snapshot().IsDropped(t):
		return errors.New("its range was dropped, and is about to be deleted")
	case t.MayLag(c.System.Self):
		now := catalog.Micros(c.System.Now().UnixMicro())
		return cmp.Or(c.Wake(ctx, catalog.Wake{Tablet: id, Wakes: t.Wakes, Bounded: now}), errors.New("it is waking to catch up"))
	case t.Asleep != nil: // this replica had caught up, and finished its purge
		*index = 0
	case *index == 0:
		out, err := c.Propose(ctx, id, store.AdvanceEntry(0))
		if err != nil {
			return err
		}
		r, err := store.ParseResult(out)
		if err != nil {
			return err
		}
		*index = r.Index
	}
	tablet, err := c.OpenTablet(id)
	if err != nil {
		return err
	}
	return tablet.Sweep(ctx, *index)
}

// dropLeftovers waits until the replicas that were moved or dropped are deleted or set aside, and
// deletes the latter.
func (c *Cleaner) dropLeftovers(context.Context) error {
	all, err := c.Disks.Intact()
	if err != nil {
		return err
	}
	var homes []string
	for _, home := range all {
		ids, err := store.Directories(c.Store.FS, home)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		} else if err != nil {
			return err
		}
		homes = append(homes, home)
		for _, id := range ids {
			if _, ok := c.placed(catalog.TabletID(id)); !ok {
				return fmt.Errorf("%s/%d is no longer used, but not deleted yet", home, id)
			}
		}
	}
	return c.Tablets.DropSpares(homes)
}

// clearLog frees and deletes the retired files of the log. All groups share them, so all must flush.
func (c *Cleaner) clearLog(ctx context.Context) error {
	left := c.Log.RetiredEntries()
	if len(left) == 0 {
		return c.Log.RemoveRetired()
	}
	ids := slices.Sorted(maps.Keys(left))
	for _, id := range ids {
		if err := c.truncate(ctx, catalog.TabletID(id), left[id]); err != nil {
			return fmt.Errorf("flushing tablet %d: %w", id, err)
		}
	}
	return fmt.Errorf("the entries of tablet %d are not truncated yet", ids[0])
}

// truncate makes a group durable beyond an index, and requests the truncation of its log.
func (c *Cleaner) truncate(ctx context.Context, id catalog.TabletID, index uint64) (err error) {
	group, tablet := c.Group(id), c.Tablet(id)
	switch t, placed := c.placed(id); {
	case group == nil && placed && c.System.Catalog.Snapshot().IsDropped(t): // it stopped with entries, and cannot be woken
		return errors.New("its range was dropped: the purge continues by itself once the history of its table has passed")
	case group == nil && placed && t.Asleep != nil: // it stopped before its log was empty
		return c.Wake(ctx, catalog.Wake{Tablet: t.ID, Wakes: t.Wakes})
	case group == nil:
		return errors.New("it is not running")
	case id == catalog.SystemTablet && c.System.Catalog.Durable().Index <= index:
		if _, err = c.System.Latest(ctx); err == nil {
			err = c.System.Catalog.Save(ctx)
		}
	case tablet != nil && tablet.Durable().Index <= index:
		err = c.Tablets.Flush(ctx, store.ID(id))
	}
	group.Cut()
	return err
}
