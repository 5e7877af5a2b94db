package node

// How a node stops: on a fatal error, gracefully, or immediately.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// leaveLimit is how long a removed node may take to release its Kafka partitions.
const leaveLimit = 5 * time.Second

// Done is closed when the node cannot continue, for example after a failed fsync.
func (n *Node) Done() <-chan struct{} { return n.ended }

// Err returns the reason why Done is closed, or nil if it is not.
func (n *Node) Err() error {
	select {
	case <-n.ended:
		return n.cause
	default:
		return nil
	}
}

// watch closes ended when the node's log has failed, or the system group's log cannot be read. A
// node cannot work without the catalog, and only a restart rebuilds its in-memory state.
func (n *Node) watch(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for n.cause == nil {
		select {
		case <-n.Raft.Done():
			n.cause = cmp.Or(n.Raft.Err(), errors.New("connector: the log is closed"))
		case <-tick.C:
			n.cause = n.broken()
			if errors.Is(n.cause, ErrRemoved) {
				n.leave(ctx)
			} else if n.cause != nil {
				n.Logger.Error("the node cannot continue", "error", n.cause)
			}
		case <-ctx.Done():
			return
		}
	}
	close(n.ended)
}

// leave releases a removed node's Kafka partitions, so that the other nodes do not wait for it.
func (n *Node) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	for _, c := range n.Connectors.All() {
		c.SkipDrain()
	}
	n.Connectors.Stop(ctx)
}

// ErrRemoved stops a node that a user has removed.
var ErrRemoved = errors.New("connector: the node was removed from the cluster")

// broken returns why the node cannot continue, other than a failed log write.
func (n *Node) broken() error {
	if g := n.System.Member(); g != nil && g.Err() != nil {
		return fmt.Errorf("connector: system group: %w", g.Err())
	}
	if lost := n.data.logLost.Load(); lost != nil {
		return *lost
	}
	if err := n.admission.evicted(); err != nil {
		return err
	}
	select {
	case <-n.ready:
		if n.Catalog.Snapshot().IsRemoved(n.Member()) || n.contact.removed.Load() { // after a restart it is rejected, and never ready
			return ErrRemoved
		}
	default:
	}
	return n.Replicas.Disks.Err()
}

// stopLimit is how long a graceful shutdown may take before the node simply closes.
const stopLimit = 25 * time.Second

// Stop shuts the node down gracefully: it finishes its requests, its connectors checkpoint and leave
// their groups, its leaderships are transferred, and then it closes. Work that exceeds stopLimit is
// aborted, which briefly delays other nodes but loses no rows.
func (n *Node) Stop(ctx context.Context) error {
	n.phase.set("stopping")
	n.Local.Stopping.Store(true)
	ctx, cancel := context.WithTimeout(ctx, stopLimit)
	defer cancel()
	var requests sync.WaitGroup
	requests.Go(func() { n.server.ShutdownUsers(ctx) })
	n.announceStop(ctx)
	n.Connectors.Stop(ctx)
	n.groups.HandOver(ctx)
	requests.Wait()
	n.server.ShutdownPeers(ctx)
	n.groups.HandOver(ctx) // it may have been elected meanwhile
	if err := n.Catalog.Save(ctx); err != nil {
		n.Logger.Warn("catalog not saved at shutdown, the log has its changes", "error", err)
	}
	return n.Close()
}

// closeLimit bounds Close after the log has failed: on a hung disk, a flush may hang too.
const closeLimit = 3 * logWriteTimeout

// Close stops the node immediately. Acknowledged data is safe. It waits for all of the node's
// goroutines, but at most closeLimit if the log has failed.
func (n *Node) Close() error {
	n.cancel(errors.New("connector: the node is closing"))
	n.Raft.Hurry()
	n.Tablets.StopWaiting()
	closed := make(chan error, 1)
	go func() {
		n.work.Wait()
		n.Connectors.Close()
		err := n.closeParts()
		n.Peers.Close()
		closed <- err
	}()
	var limit <-chan time.Time
	if n.Raft.Err() != nil {
		timer := time.NewTimer(closeLimit)
		defer timer.Stop()
		limit = timer.C
	}
	select {
	case err := <-closed:
		return err
	case <-limit:
		return fmt.Errorf("connector: background work did not stop within %s because the disk hangs: %w", closeLimit, n.Raft.Err())
	}
}

func (n *Node) closeParts() error {
	var errs []error
	if n.Raft != nil {
		errs = append(errs, n.Raft.Close())
	}
	if n.Tablets != nil {
		errs = append(errs, n.Tablets.Close())
	}
	if n.Cold != nil {
		n.Cold.Close()
	}
	if n.resolver != nil {
		n.resolver.Close()
	}
	if n.lock != nil {
		errs = append(errs, n.lock.Close())
	}
	return errors.Join(errs...)
}
