package connector

// How a node ends: by a failure, gracefully, or at once.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"
)

// leaveLimit is how long a node that was removed may take to give back what it reads from Kafka.
const leaveLimit = 5 * time.Second

// Done is closed when the node cannot go on, as after a failed fsync.
func (n *Node) Done() <-chan struct{} { return n.ended }

// Err says why Done is closed; nil while it is not.
func (n *Node) Err() error {
	select {
	case <-n.ended:
		return n.cause
	default:
		return nil
	}
}

// watch closes ended when the log of the node has failed, or that of the system group could not be
// read: without the catalog a node is none, and what it has in memory of it cannot be made anew but
// by a start.
func (n *Node) watch(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for n.cause == nil {
		select {
		case <-n.raft.Done():
			n.cause = cmp.Or(n.raft.Err(), errors.New("connector: the log is closed"))
		case <-tick.C:
			if n.cause = n.broken(); errors.Is(n.cause, ErrRemoved) {
				n.leave(ctx)
			} else if n.cause != nil {
				n.log.Error("the node cannot go on", "error", n.cause)
			}
		case <-ctx.Done():
			return
		}
	}
	close(n.ended)
}

// leave gives back what a removed node reads from Kafka, or the others would wait for it.
func (n *Node) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	for _, c := range n.connectors.all() {
		c.SkipDrain()
	}
	n.connectors.stop(ctx)
}

// ErrRemoved ends a node that a user has removed.
var ErrRemoved = errors.New("connector: the node was removed from the cluster")

// broken says why the node cannot go on, beside a log that cannot be written.
func (n *Node) broken() error {
	if g := n.system.Member(); g != nil && g.Err() != nil {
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
		if n.catalog.Snapshot().IsRemoved(n.member()) || n.contact.removed.Load() { // after a start it is refused, and never ready
			return ErrRemoved
		}
	default:
	}
	return n.replicas.Disks.Err()
}

// stopLimit is how long a graceful stop may take before it becomes a plain one.
const stopLimit = 25 * time.Second

// Stop drains the node: its connectors checkpoint and leave their groups, its leaders are handed
// over; then it closes. What is not done within the limit is cut short, which costs others a moment
// and nobody a row.
func (n *Node) Stop(ctx context.Context) error {
	n.phase.set("stopping")
	ctx, cancel := context.WithTimeout(ctx, stopLimit)
	defer cancel()
	n.connectors.stop(ctx)
	n.groups.HandOver(ctx)
	if err := n.catalog.Save(ctx); err != nil {
		n.log.Warn("catalog not saved at the stop, the log has it", "error", err)
	}
	return n.Close()
}

// closeLimit is how long the end of a node may take whose log has failed: where that hangs, a flush
// may hang, too.
const closeLimit = 3 * diskPatience

// Close stops the node at once. What was acknowledged is safe. It waits for all that the node
// began, unless its log has failed: then for closeLimit at most.
func (n *Node) Close() error {
	n.cancel(errors.New("connector: the node is closing"))
	n.raft.Hurry()
	closed := make(chan error, 1)
	go func() {
		n.work.Wait()
		n.sender.Close()
		err := n.closeParts()
		n.peers.Close()
		closed <- err
	}()
	var limit <-chan time.Time
	if n.raft.Err() != nil {
		timer := time.NewTimer(closeLimit)
		defer timer.Stop()
		limit = timer.C
	}
	select {
	case err := <-closed:
		return err
	case <-limit:
		return fmt.Errorf("connector: some of its work did not end within %s, for its disk hangs: %w", closeLimit, n.raft.Err())
	}
}

func (n *Node) closeParts() error {
	var errs []error
	if n.raft != nil {
		errs = append(errs, n.raft.Close())
	}
	if n.tablets != nil {
		errs = append(errs, n.tablets.Close())
	}
	if n.lock != nil {
		errs = append(errs, n.lock.Close())
	}
	return errors.Join(errs...)
}
