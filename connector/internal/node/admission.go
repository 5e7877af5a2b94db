package node

// Admission: whether this node's data directory may join the cluster, and the remedy if it may not.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/raftlog"
)

// probeLimit is how long startup waits for an unresponsive machine.
const probeLimit = time.Second

// admission keeps a node out of the cluster while its peers know that it would do harm there.
//
// Every handshake is checked (raftlog.RejectedError), so incompatible nodes never talk. But a
// rolled-back disk could elect a leader together with a peer that does not know it is stale. So a
// node first contacts all running peers, and starts no group while one of them objects. It waits
// instead of exiting, because the others may be the ones with the wrong directories.
type admission struct {
	self       configs.ClusterNode
	nodes      *directory.Directory
	catalog    *catalog.Catalog
	raft       *raftlog.Log
	handshakes *peer.Handshakes
	phase      *phase
	log        *slog.Logger

	passed atomic.Bool            // set by await
	held   atomic.Pointer[string] // why await is blocked; nil if it is not
	mixed  atomic.Pointer[error]  // set by watchReleases
}

// await returns when no peer objects to this node, or with an error when ctx is done.
func (a *admission) await(ctx context.Context) error {
	return wait.Retry(ctx, 100*time.Millisecond, time.Second, func() error {
		err := a.handshakePeers(ctx)
		if errors.Is(err, errNoAnswer) {
			return err
		}
		if err == nil {
			a.held.Store(nil)
			a.passed.Store(true)
			a.raft.Announce()
		} else if why, logged := err.Error(), a.held.Load(); (logged == nil || *logged != why) && ctx.Err() == nil {
			a.held.Store(&why)
			a.phase.set(why)
			a.log.Error("node does not join", "reason", err)
		}
		return err
	})
}

// handshakePeers performs a handshake with every other node, and returns why this one has to wait.
func (a *admission) handshakePeers(ctx context.Context) error {
	var strangers []*raftlog.RejectedError
	var met []string
	others := a.nodes.Others()
	_, failed := peer.QueryEach(ctx, others, probeLimit, a.raft.Probe)
	for _, node := range others {
		var r *raftlog.RejectedError
		switch err := failed[node]; {
		case err == nil:
			met = append(met, node)
		case !errors.As(err, &r):
		case r.Self:
			return a.handshakes.Explain(r)
		case r.Objection == raftlog.OtherCluster:
			strangers = append(strangers, r)
		}
	}
	if err := a.outdated(); err != nil { // the peer that knew may have stopped since
		return err
	}
	if 2*len(strangers) > len(others)+1 {
		return a.handshakes.Explain(strangers[0])
	}
	if err := a.checkReleases(ctx); err != nil {
		return err
	}
	if len(met) == 0 && a.held.Load() == nil { // an objection stands until a peer lifts it
		return nil
	}
	return a.unreachable(ctx, met)
}

// checkReleases returns an error if a peer's release has no rolling upgrade to this one. New nodes
// must not form a quorum then: it would raise the format, which rules out a rollback. Once the format
// is raised, it is the old node that stays out.
func (a *admission) checkReleases(ctx context.Context) error {
	raised := func() bool { return a.catalog.Snapshot().Format >= catalog.RollingFormat }
	if raised() {
		return nil
	}
	tooOld, _ := peer.QueryEach(ctx, a.nodes.Others(), probeLimit, a.isTooOld)
	old := slices.DeleteFunc(a.nodes.Others(), func(node string) bool { return !tooOld[node] })
	if len(old) == 0 || raised() {
		return nil
	}
	return peer.TooOld(old...)
}

// isTooOld reports whether the handshake rejects a node's release.
func (a *admission) isTooOld(ctx context.Context, node string) (bool, error) {
	_, err := a.raft.Probe(ctx, node)
	if r, ok := errors.AsType[*raftlog.RejectedError](err); ok {
		return r.Objection == raftlog.OlderRelease, nil
	}
	return false, err
}

// watchReleases stops this node if a release that is too old starts after it.
func (a *admission) watchReleases(ctx context.Context) {
	for wait.Sleep(ctx, probeLimit) && a.catalog.Snapshot().Format < catalog.RollingFormat {
		if err := a.checkReleases(ctx); err != nil {
			a.mixed.Store(&err)
		}
	}
}

// outdated returns an error if a peer has shown that this node's directory is an older copy, or was
// declared lost.
func (a *admission) outdated() error {
	for _, r := range a.raft.Rejections() {
		if r.Self && (r.Objection == raftlog.OlderCopy || r.Objection == raftlog.DeclaredLost) {
			return a.handshakes.Explain(r)
		}
	}
	return nil
}

// evicted returns why a node that has passed await must exit: a peer that was down then objects
// now.
func (a *admission) evicted() error {
	if !a.passed.Load() {
		return nil
	}
	if err := a.mixed.Load(); err != nil {
		return *err
	}
	return a.outdated()
}

// dialBack is a node's response to dialBackMethod.
type dialBack struct {
	Address string `json:"address"`         // the caller's address in the responding node's configuration
	Fault   string `json:"fault,omitempty"` // why the caller was unreachable there
}

// answerDialBack connects to the caller at its configured address. process identifies the caller.
func (a *admission) answerDialBack(ctx context.Context, from string, process []byte) (dialBack, error) {
	out := dialBack{Address: a.nodes.Address(from)}
	if out.Address == "" {
		return out, directory.Unknown(from)
	}
	ctx, cancel := context.WithTimeout(ctx, probeLimit)
	defer cancel()
	if found, err := a.raft.Probe(ctx, from); err != nil {
		out.Fault = "no connection"
	} else if found != string(process) {
		out.Fault = "another process answers there as " + from + ": if it is the real one, stop this one"
	}
	return out, nil
}

// errNoAnswer means that no node has reported whether it can connect to this one.
var errNoAnswer = errors.New("connector: no node answers")

// unreachable returns an error unless one of the nodes can connect to this one. A node that cannot
// try does not object.
func (a *admission) unreachable(ctx context.Context, nodes []string) error {
	answers, _ := peer.QueryEach(ctx, nodes, peer.CallLimit, func(ctx context.Context, node string) (dialBack, error) {
		out, err := dialBackMethod.Call(ctx, a.raft, node, []byte(a.raft.Process()))
		if errors.Is(err, raftlog.ErrUnavailable) || errors.Is(err, raftlog.ErrUnknown) {
			return out, err
		}
		return out, nil
	})
	names := slices.Sorted(maps.Keys(answers))
	if len(names) == 0 {
		return errNoAnswer
	}
	if slices.ContainsFunc(names, func(node string) bool { return answers[node].Fault == "" }) {
		return nil
	}
	first := answers[names[0]]
	return fmt.Errorf(
		"this node reaches %s, but they cannot reach it, so it leaves its partitions to them: it listens at %s, and %s dials %s (%s). "+
			"Check its `peer` address in every node's configuration, and the firewall. nyala node add changes the address of a node "+
			"that their files do not list",
		strings.Join(names, ", "), a.self.Peer, names[0], first.Address, first.Fault)
}

// checkRequest rejects an HTTP request from a node of another cluster. While the peers reject this
// node, it also rejects table requests, which would block waiting for a leader.
func (a *admission) checkRequest(r *http.Request) error {
	if why := a.held.Load(); why != nil && len(a.raft.Rejections()) > 0 && strings.HasPrefix(r.URL.Path, "/api/v1/tables/") {
		return web.Errorf(http.StatusServiceUnavailable, "not_ready", "%s", *why)
	}
	other := r.Header.Get(peer.ClusterHeader)
	if other == "" {
		return nil
	}
	if own := a.raft.ClusterID().ID; own != "" && own != other {
		return web.Errorf(http.StatusConflict, catalog.WrongCluster.String(),
			"the data directory of %s belongs to another cluster, with the id %s: check that the right volumes are mounted", a.self.ID, own)
	}
	return nil
}
