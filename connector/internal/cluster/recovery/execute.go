package recovery

// The routes, and the steps that execute a plan.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/web"
	"nyala/internal/wait"
)

// ServePlan responds with what a recovery would do.
func (r *Recoverer) ServePlan(w http.ResponseWriter, req *http.Request) error {
	plan, err := r.checkedPlan(req)
	if err != nil {
		return err
	}
	return web.WriteJSON(w, plan.preview(r.System.Self.Node))
}

func (r *Recoverer) planFor(req *http.Request) (*recoveryPlan, error) {
	return r.plan(req.Context(), requestOf(req))
}

func requestOf(req *http.Request) request {
	values := req.URL.Query()
	q := request{From: values.Get("from"), Backup: values.Get("backup")}
	if text := values.Get("lost"); text != "" {
		q.Lost = strings.Split(text, ",")
	}
	return q
}

// ServeRecover executes a recovery. The request must name the lost nodes.
func (r *Recoverer) ServeRecover(w http.ResponseWriter, req *http.Request) error {
	if req.URL.Query().Get("lost") == "" {
		return web.BadRequest("name the permanently lost nodes: lost=n2,n3")
	}
	plan, err := r.checkedPlan(req)
	if err != nil {
		return err
	}
	if err := r.checkShown(req, plan); err != nil {
		return err
	}

	out := plan.Recovery
	if plan.Catalog != "" {
		foreseen := plan.ofTablets
		if err := r.recoverCatalog(req.Context(), plan); err != nil {
			return err
		}
		if plan, err = r.planFor(req); err != nil { // plan again with the newest catalog
			return err
		}
		if err := checkForeseen(out, plan.Recovery); err != nil {
			return err
		}
		correctReport(&out, plan.Recovery, foreseen)
	}
	if len(plan.Tablets) > 0 { // even if none has a replica left: empty directories cannot join until then
		if err := r.apply(req.Context(), plan); err != nil {
			return err
		}
	}
	return web.WriteJSON(w, out)
}

// recoverCatalog makes the node with the newest catalog continue alone, and waits until it leads.
func (r *Recoverer) recoverCatalog(ctx context.Context, plan *recoveryPlan) error {
	command := catalog.Recover{Lost: plan.command.Lost, NextTablet: plan.command.NextTablet}
	ctx, cancel := context.WithTimeout(ctx, peer.CallMost)
	defer cancel()
	if _, err := forceLeaderMethod.Call(ctx, r.Raft, plan.Catalog, command); err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "node %s has not recovered the catalog yet, try again: %v",
			plan.Catalog, err)
	}
	_, err := r.System.Latest(ctx)
	return err
}

// ForceCatalogLeader handles forceLeaderMethod: this node becomes the system group's only
// voter. The command is the first that the catalog then applies.
func (r *Recoverer) ForceCatalogLeader(ctx context.Context, command catalog.Recover) error {
	if !r.recovering.CompareAndSwap(false, true) {
		return errors.New("connector: the catalog is already being recovered")
	}
	defer r.recovering.Store(false)
	if err := r.awaitNoLeader(ctx); err != nil {
		return err
	}
	command.Tablets = []catalog.Survivor{{Tablet: catalog.SystemTablet, Member: r.System.Self}}
	if err := r.System.StartAlone(ctx, r.Raft, command); err != nil {
		return err
	}
	r.Logger.Warn("catalog recovered after quorum loss", "lost", command.Lost)
	return nil
}

// leaderLapse exceeds the time for which a node follows a leader that has lost its quorum.
const leaderLapse = 10 * time.Second

// awaitNoLeader fails if the system group keeps its leader.
func (r *Recoverer) awaitNoLeader(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, leaderLapse)
	defer cancel()
	for ; ; wait.Sleep(ctx, 50*time.Millisecond) {
		leader, known := r.System.Member().Leader()
		if !known {
			return nil
		}
		if ctx.Err() != nil {
			return fmt.Errorf("connector: node %s leads the system group, which needs no recovery", leader)
		}
	}
}

// apply proposes the recovery to the catalog, and waits until this node has applied it.
func (r *Recoverer) apply(ctx context.Context, plan *recoveryPlan) error {
	done, err := r.System.Propose(ctx, plan.command)
	if err != nil {
		return system.AsConflict(err)
	}
	r.Logger.Warn("tablets recovered after quorum loss", "lost", plan.Lost, "tablets", len(plan.command.Tablets),
		"replaced", len(plan.emptied))
	if _, err := r.Catalog.Await(ctx, done.Generation); err != nil || plan.restore.Replaces == nil {
		return err
	}

	// The id is known only now, because the recovery skips some.
	plan.restore.ID = r.Catalog.Snapshot().NextTable
	if _, err := r.System.Commit(ctx, plan.restore); err != nil {
		return web.Errorf(http.StatusConflict, "restore_rejected", "the tablets that backup %s has are not replaced yet, so run the "+
			"command again: %v", plan.Backup, err)
	}
	return nil
}
