// Package job runs the long work of a node: rebuilds, restores, deletes, purges, replays, backups,
// exports, and the housekeeping after them. A feature supplies the steps, and keeps its own protocol.
// The Runner decides everything around them.
//
//   - What exists. A Source derives jobs from a view of the catalog, and Runner.Do adds a user's
//     request. Nothing else starts one, so a job ends on all nodes when the catalog no longer has it.
//   - Who runs it: the node that the job names, or else the catalog's leader.
//   - The fence. Each attempt first records itself in the catalog, which ends any other attempt at the
//     job. Its context carries that record, and package system adds it to every command. So a former
//     leader changes nothing, although it cannot know that it was replaced. Writes to tablets bypass
//     the catalog: they must be deduplicated by a ledger, or limited to a timestamp that was read
//     before Attempt.Check.
//   - Conflicts. The catalog rejects that record if the job must wait (catalog/conflicts.go).
//   - Retries with a backoff, a restart after a stall, and a deadline.
//   - Progress and cancellation, for nyala job.
//
// Cancelling on the loss of leadership would not do as a fence, because a node that is cut off or
// suspended notices that too late.
//
// The node runs Runner.Run, which waits for the goroutine of each attempt. A request runs in its
// caller's goroutine. Runner.mu is never held across I/O, or a call into a feature.
package job
