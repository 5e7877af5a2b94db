package erase

// The registry of everything that can hold a row's bytes. A purge clears each entry, or names it.
// TestPurgeLeavesNoTrace finds what is missing here: it searches all disks and all routes.

import (
	"context"
	"fmt"
	"net/http"

	"nyala/connector/web"
)

// holder is a part of the registry that a request handles after it has purged the table's tablets.
type holder struct {
	name  string
	purge func(*run, context.Context) error // reports what stays with remains or outOfReach
	when  int
}

const (
	ofRows = 1 << iota // not in a purge of dead letters
	notDry             // not in a dry run
)

// holders are in the order that the package comment explains. The files of a verification have only
// keyed digests.
var holders = []holder{
	{"dropped columns", (*run).removeDroppedColumns, ofRows | notDry},
	{"records that connectors will read again", (*run).awaitCheckpoints, ofRows | notDry},
	{"dead letters with the keys of the rows", (*run).selectLettersByKey, ofRows},
	{"dead letters and their replayed rows", (*run).purgeSystemTables, ofRows},
	{"tables of rebuilds and restores", (*run).listTables, ofRows},
	{"the catalog, and dropped ranges", (*run).record, notDry},
	{"the logs and unused files of the nodes", (*run).awaitNodes, notDry},
	{"replaced objects in cold storage", (*run).purgeCold, ofRows | notDry},
	{"scheduled exports", (*run).purgeExports, notDry},
	{"the caches of the nodes", (*run).clearCaches, notDry},
	{"rescued values that match only by text", (*run).listTextMatches, ofRows},
	{"columns for other spellings of a field", (*run).listSpellings, ofRows},
	{"JSON values of another type", (*run).listOtherJSONTypes, ofRows},
	{"the error of a rebuild", (*run).listRebuildError, notDry},
	{"Kafka, backups and other copies outside the cluster", (*run).listCopies, 0},
}

func (r *run) purge(ctx context.Context) error {
	for _, h := range holders {
		if h.when&ofRows != 0 && r.selected.rows == nil || h.when&notDry != 0 && r.DryRun {
			continue
		}
		r.step("purging %s", h.name)
		if err := h.purge(r, ctx); err != nil {
			return err
		}
	}
	return nil
}

// Cache is a part of the registry that a component of a node adds: anything that may have row bytes,
// and that the node can do without.
type Cache struct {
	Name  string
	Clear func() error
}

// Caches are those of one node. They are cleared twice: by its Cleaner, in case the request cannot
// reach the node, and by the request, because another node's old files may have refilled them.
type Caches []Cache

// CachesPath is the route of ServeClear.
const CachesPath = "/internal/v1/purge-caches"

func (all Caches) clear(context.Context) error {
	for _, c := range all {
		if err := c.Clear(); err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
	}
	return nil
}

// ServeClear clears the caches for another node.
func (all Caches) ServeClear(w http.ResponseWriter, r *http.Request) error {
	if err := all.clear(r.Context()); err != nil {
		return err
	}
	return web.WriteJSON(w, struct{}{})
}

func (r *run) clearCaches(ctx context.Context) error {
	for _, node := range r.report().Nodes {
		attempt, cancel := context.WithTimeout(ctx, downAfter)
		var err error
		if node == r.System.Self.Node {
			err = r.Caches.clear(attempt)
		} else {
			err = r.Peers.Post(attempt, node, CachesPath, new(struct{}))
		}
		cancel()
		if err != nil {
			r.remains("the caches of node %s: repeat the command once it is up and runs this release: %v", node, err)
		}
	}
	return ctx.Err()
}
