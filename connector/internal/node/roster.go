package node

// Keeps the directory complete while the catalog is behind, and across a crash.

import (
	"context"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/peer"
	"nyala/internal/wait"
)

const (
	rosterInterval = 500 * time.Millisecond
	addressesFile  = "addresses.json" // of directory.Resolver
)

// followRoster polls until ctx is done. It saves the catalog when that has news about nodes that the
// file lacks, because after a crash they may be needed for the quorum that replays the log.
func (n *Node) followRoster(ctx context.Context) {
	var saved []configs.ClusterNode
	for wait.Sleep(ctx, rosterInterval) {
		if n.System.Leads() {
			n.Directory.Learn(nil)
		} else if n.Directory.Behind() || !n.reachesCatalogLeader() {
			n.learnRoster(ctx)
		}
		if n.Directory.Behind() {
			continue
		}
		unlisted := slices.DeleteFunc(n.Directory.All(), func(o configs.ClusterNode) bool {
			_, listed := n.Directory.InFile(o.ID)
			return listed
		})
		if slices.Equal(unlisted, saved) {
			continue
		}
		if err := n.Catalog.Save(ctx); err == nil { // saveCatalog reports a failing disk
			saved = unlisted
		}
	}
}

func (n *Node) reachesCatalogLeader() bool {
	g := n.System.Member()
	if g == nil {
		return false
	}
	leader, known := g.Leader()
	return known && n.Raft.Connected(leader)
}

// learnRoster takes the newest roster of the peers that respond. It may be older than the previous one,
// whose source may have been lost in a recovery.
func (n *Node) learnRoster(ctx context.Context) {
	rosters, _ := peer.QueryEach(ctx, n.Directory.Others(), probeLimit, func(ctx context.Context, node string) (directory.Roster, error) {
		return rosterMethod.Call(ctx, n.Raft, node, peer.None{})
	})
	var newest directory.Roster
	for _, r := range rosters {
		if r.Generation > newest.Generation {
			newest = r
		}
	}
	if len(rosters) > 0 {
		n.Directory.Learn(&newest)
	}
}
