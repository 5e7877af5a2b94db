// Package seek pauses and resumes connectors, and moves their checkpoints.
//
// It resolves positions in Kafka, explains the consequences, and proposes one command. The catalog
// enforces the rules (catalog.SetDesired, catalog.Seek), so any node may serve a request, and may
// crash at any point. Errors for users are *web.Error.
//
// A pause announces a settings version with unchanged settings. Its fence stops all owners, also
// replaced ones, and its boundary is the cut. Owners then decide only records below it, and the
// pause is complete when every checkpoint has reached it.
//
// A seek sets all checkpoints and starts a new run. These rules keep the runs apart:
//
//   - Segments and ledgers name the run as a part of the source. So no position of an earlier run
//     can drop a record, even in a tablet that slept through the seek or is an old replica.
//   - The catalog rejects the checkpoints of earlier runs, and another settings version fences their
//     rows. A sleeping tablet gets that fence when it wakes.
//   - Skipped offsets are written to nyala.gaps before that version becomes active.
//   - A dead letter that now becomes a row is marked in nyala.replays, but only after the ledger of
//     the dead letters has passed it. No later version can then reject the record.
//   - A missing schema is final only within a run, which its dead letter names.
//
// A seek that leaves a Kafka cluster or its topics is a move (move.go). It first searches the new topics
// for the last stored records (mirror.go). The offset after them then stands in for the checkpoint, so
// the usual rules say what the seek repeats or skips.
//
// A search reads several partitions at once, and waits for its goroutines.
package seek
