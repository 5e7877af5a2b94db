package node

// Validates another node's registration before proposing it to the catalog.

import (
	"context"
	"errors"
	"fmt"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/directory"
	"nyala/internal/codes"
)

// notAdmitted returns the error for a rejected registration.
func notAdmitted(format string, args ...any) error {
	return codes.Errorf(codes.NotAdmitted, "the cluster does not admit this data directory: %w", fmt.Errorf(format, args...))
}

// admit handles registerMethod.
func (j *joiner) admit(ctx context.Context, command catalog.RegisterNode) error {
	view := j.catalog.Snapshot()
	if view.Format < catalog.RollingFormat {
		return fmt.Errorf("connector: node %s has no catalog of data format %d yet", j.self.ID, catalog.RollingFormat)
	}
	if !j.system.Knows(command.Name, command.Incarnation) {
		if err := j.checkNewDirectory(ctx, view, command); err != nil {
			return err
		}
		command.KeepQuorum = true
	}
	_, err := j.system.Propose(ctx, command)
	if rejected := (*catalog.RefusedError)(nil); errors.As(err, &rejected) && (rejected.Code == catalog.Conflict ||
		rejected.Code == catalog.WrongCluster) {
		return notAdmitted("%s", rejected.Reason)
	}
	return err
}

// checkNewDirectory checks a data directory that the cluster has not seen. A registration
// permanently evicts the node's previous directory, so that one must be unresponsive, and the new
// one must respond at the node's address.
func (j *joiner) checkNewDirectory(ctx context.Context, view *catalog.Snapshot, command catalog.RegisterNode) error {
	name := command.Name
	old, replaces := view.Node(name)
	if _, known := j.nodes.Node(name); !known {
		return notAdmitted("%w", directory.Unknown(name))
	}
	if !replaces && command.Cluster != "" && !view.Awaits(name) {
		return nil
	}
	if replaces && !view.IsGone(old.Member()) && j.raft.Hears(name, old.Incarnation) {
		return notAdmitted("another process runs as %s with the cluster's data, and still answers: stop this one, or give it its own id",
			name)
	}
	h, err := j.ask(ctx, name)
	switch {
	case err != nil:
		return fmt.Errorf("connector: node %s cannot reach %s, which is trying to join: %w", j.self.ID, name, err)
	case h.Identity.Incarnation != command.Incarnation:
		return notAdmitted("another process answers at the address of %s: stop this one, or give it its own id", name)
	case h.Initialised && command.Cluster == "" && !j.system.Knows(name, command.Incarnation):
		return notAdmitted("it belongs to another cluster of the same name: check that the right volumes are mounted")
	}
	return nil
}
