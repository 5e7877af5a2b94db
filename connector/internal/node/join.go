package node

// Creates or finds the cluster, and registers the node.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/cluster/system"
	"nyala/internal/codes"
	"nyala/internal/wait"
	"nyala/raftlog"
)

// joiner joins the node to its cluster.
//
// Exactly one node creates the cluster: the first in the configuration, after every other node has
// reported that it knows of none. The others wait for its log. A node that lost its directory
// learns from its peers that a cluster exists, and joins as a new incarnation.
//
// spreadVoters chooses the catalog's initial voters. The voters may change later, so it is not
// enough to query only those nodes for a cluster, or to register only with them.
type joiner struct {
	self     configs.ClusterNode
	identity Identity
	nodes    *directory.Directory
	voters   int // how many nodes vote in a new system group
	nextPeer int // the next node for register to try, so that an unresponsive one cannot block the rest
	data     *dataDirectory
	catalog  *catalog.Catalog
	raft     *raftlog.Log
	system   *system.Group
	replicas *replicas.Set
	phase    *phase
	log      *slog.Logger
}

// phase describes what a node is doing while it is not ready; initially nil. GET /ready shows it.
type phase struct {
	atomic.Pointer[codes.Reason]
	ready <-chan struct{}
	log   *slog.Logger
}

func (p *phase) set(text string) { p.enter(codes.Reason{Text: text}) }

// awaitLeader sets a phase that lasts only because the catalog has no leader.
func (p *phase) awaitLeader(text string) { p.enter(codes.Reason{Code: codes.NoLeader, Text: text}) }

func (p *phase) enter(next codes.Reason) {
	if before := p.Swap(&next); before == nil || *before != next {
		p.log.Info("node phase", "phase", next.Text)
	}
}

// current returns the phase, which is empty once ready is closed.
func (p *phase) current() codes.Reason {
	select {
	case <-p.ready:
		return codes.Reason{}
	default:
		return *cmp.Or(p.Load(), &codes.Reason{Text: "starting"})
	}
}

// startSystemGroup creates or finds the cluster, and starts this node's member of the system group.
// It fails only when ctx is done.
func (j *joiner) startSystemGroup(ctx context.Context) error {
	if err := j.data.recoverCatalog(ctx, j.raft, j.catalog, j.identity, j.phase); err != nil {
		return err
	}
	members, err := j.initialMembers(ctx)
	if err != nil {
		return err
	}
	err = wait.Retry(ctx, 50*time.Millisecond, time.Second, func() error {
		err := j.system.Start(j.raft, members)
		if err != nil { // a permanently broken disk stops the node by itself
			j.phase.set("system group not started: " + err.Error())
		}
		return err
	})
	if err == nil {
		j.phase.awaitLeader("waiting for the system group")
	}
	return err
}

// initialised reports whether this data directory has been part of a cluster. Every member has part
// of the system group's log, or the catalog built from it.
func (j *joiner) initialised() bool {
	return j.data.catalogLost.Load() != nil || j.catalog.Durable().Index > 0 || j.raft.HasEntries(raftlog.GroupID(catalog.SystemTablet))
}

// initialMembers returns the initial members of the system group, or nil if this node does not
// create it.
func (j *joiner) initialMembers(ctx context.Context) ([]raftlog.Member, error) {
	if j.initialised() {
		return nil, nil
	}
	var members []raftlog.Member
	err := wait.Retry(ctx, 50*time.Millisecond, time.Second, func() error {
		members = nil
		var found []founder
		var silent error
		file := j.nodes.File() // a reload may change it
		if file[0].ID != j.self.ID {
			return nil
		}
		for _, node := range file {
			h, err := j.ask(ctx, node.ID)
			switch {
			case err != nil && silent == nil:
				j.phase.set(fmt.Sprintf("waiting for node %s at %s to create the cluster: start it, or check its `peer` address",
					node.ID, node.Peer))
				silent = err
			case err != nil:
			case h.Initialised || h.Cluster != "":
				return nil
			case h.First != "" && j.nodes.Address(h.First) == "":
				silent = fmt.Errorf("node %s is waiting for %s, which may have a cluster: list that first in cluster.nodes",
					node.ID, h.First)
				j.phase.set(silent.Error())
			default:
				found = append(found, founder{node.ID, h.Identity.Incarnation, cmp.Or(h.Rack, node.Rack)})
			}
		}
		if silent == nil {
			members = spreadVoters(found, min(j.voters, len(found)))
		}
		return silent
	})
	return members, err
}

// hello handles helloMethod.
func (j *joiner) hello() hello {
	cluster := j.raft.ClusterID()
	h := hello{Identity: j.identity, Initialised: j.initialised(), Format: catalog.NewestFormat, Cluster: cluster.ID,
		Created: cluster.Created, Rack: j.self.Rack, First: j.nodes.File()[0].ID}
	if g := j.system.Member(); g != nil {
		h.Leader, _ = g.Leader()
	}
	return h
}

func (j *joiner) ask(ctx context.Context, node string) (h hello, err error) {
	if node == j.self.ID {
		return j.hello(), nil
	}
	return helloMethod.Call(ctx, j.raft, node, []byte(j.identity.Incarnation))
}

// queryOthers returns the other nodes' responses to helloMethod.
func (j *joiner) queryOthers(ctx context.Context, limit time.Duration) map[string]hello {
	answers, _ := peer.QueryEach(ctx, j.nodes.Others(), limit, j.ask)
	return answers
}

// chooseCluster binds an empty data directory to the only cluster that has a leader.
func (j *joiner) chooseCluster(ctx context.Context) error {
	if j.initialised() || j.raft.ClusterID().ID != "" {
		return nil
	}
	answers := j.queryOthers(ctx, probeLimit)
	var chosen raftlog.ClusterID
	var by string
	for _, node := range slices.Sorted(maps.Keys(answers)) {
		h := answers[node]
		cluster := raftlog.ClusterID{ID: h.Cluster, Created: h.Created}
		switch {
		case h.Leader == "" || h.Cluster == "":
		case by == "":
			chosen, by = cluster, node
		case cluster != chosen:
			return notAdmitted("%w", peer.OtherCluster(by, chosen, node, cluster))
		}
	}
	if by == "" {
		return errors.New("connector: no node knows a leader")
	}
	return j.raft.Bind(chosen)
}

// register registers this node, and waits until the local catalog has applied the registration.
func (j *joiner) register(ctx context.Context) error {
	return wait.Retry(ctx, 20*time.Millisecond, 200*time.Millisecond, func() error {
		err := j.chooseCluster(ctx)
		if err == nil {
			err = j.registerWith(ctx, catalog.RegisterNode{
				Name: j.self.ID, Incarnation: j.identity.Incarnation, Cluster: j.raft.ClusterID().ID,
				Peer: j.self.Peer, HTTP: j.self.HTTP, Rack: j.self.Rack,
			})
		}
		if err != nil {
			if codes.Find(err, codes.NodeReplaced) != nil {
				j.phase.set("the cluster rejects this data directory, because a newer one replaced it or the node was removed: to " +
					"rejoin, start with an empty directory")
				j.replicas.StopAll()
			} else if why := codes.Find(err, codes.NotAdmitted); why != nil {
				j.phase.set(why.Error())
			} else if j.isUnknown(ctx) {
				j.phase.set(directory.Unknown(j.self.ID).Error())
				wait.Sleep(ctx, probeLimit) // the peers log each attempt
			} else {
				j.phase.awaitLeader("waiting for the system group's leader")
			}
			j.log.Debug("not registered yet", "error", err)
			if rejected, ok := errors.AsType[*catalog.RefusedError](err); ok && rejected.Code != catalog.NotReady {
				j.log.Error("node rejected", "error", err)
			}
			return err
		}
		if node, ok := j.catalog.Snapshot().Node(j.self.ID); !ok || node.Incarnation != j.identity.Incarnation {
			return fmt.Errorf("connector: this node's catalog is behind")
		}
		j.raft.DisconnectStrangers()
		return nil
	})
}

// isUnknown reports whether the handshakes fail because the peers do not know this node. A rejected
// handshake carries only text.
func (j *joiner) isUnknown(ctx context.Context) bool {
	others := j.nodes.Others()
	if slices.ContainsFunc(others, j.raft.Connected) {
		return false
	}
	_, failed := peer.QueryEach(ctx, others, probeLimit, j.raft.Probe)
	for _, err := range failed {
		//nyala:allow prose a rejected handshake has no code, and this only selects the message of a node that waits
		if strings.Contains(err.Error(), directory.Unknown(j.self.ID).Error()) {
			return true
		}
	}
	return false
}

// awaitFormat waits until the leader has raised the catalog to catalog.RollingFormat. Whatever
// starts afterwards may write anything of that format. It fails only when ctx is done.
func (j *joiner) awaitFormat(ctx context.Context) error {
	if j.catalog.Snapshot().Format < catalog.RollingFormat {
		j.phase.awaitLeader(fmt.Sprintf("waiting for the system group's leader to raise the data format to %d", catalog.RollingFormat))
		defer j.raft.DisconnectStrangers() // an older release may have connected just before the raise
	}
	return j.catalog.AwaitFormat(ctx, catalog.RollingFormat)
}

// registerWith proposes the registration locally if this node follows the system group. Otherwise
// it sends it to the other nodes, which all do.
func (j *joiner) registerWith(ctx context.Context, c catalog.RegisterNode) error {
	ctx, cancel := context.WithTimeout(ctx, j.system.Timeout())
	defer cancel()
	if _, known := j.system.Member().Leader(); known {
		_, err := j.system.Propose(ctx, c)
		return err
	}
	errs := []error{errors.New("connector: no node accepted the registration")}
	others := j.nodes.Others()
	for range others {
		node := others[j.nextPeer%len(others)]
		j.nextPeer++
		_, err := registerMethod.Call(ctx, j.raft, node, c)
		if err == nil {
			return nil
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}
