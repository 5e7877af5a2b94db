package store

// Names of release 0.1.0 that were renamed or moved. See docs/internals/compatibility.md.

import "context"

// InstallProposing is the former name of CommitProposing.
//
// Deprecated: use [CommitProposing].
const InstallProposing = CommitProposing

// InstallApplied is the former name of CommitApplied.
//
// Deprecated: use [CommitApplied].
const InstallApplied = CommitApplied

// Checkpoint is the former name of Manager.Flush.
//
// Deprecated: use [Manager.Flush].
func (m *Manager) Checkpoint(ctx context.Context, id ID) error { return m.Flush(ctx, id) }
