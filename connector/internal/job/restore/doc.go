// Package restore brings the tables of a backup into a running cluster.
//
//  1. Plan. The node that gets the request selects and renames tables, compares the checkpoints with
//     Kafka, and verifies every object. Nothing has changed so far.
//  2. Begin. One catalog command reserves the names and ids, and places the replicas.
//  3. Stage. Each node copies the files of its replicas, and seeds their logs. All replicas of a
//     tablet start identical, so a sleeping one needs no Raft group. The rows of the system tables are
//     inserted into those that the cluster has. Every step is idempotent, and resumes after a restart.
//  4. Complete. The last node's report creates the tables, the paused connectors, their checkpoints
//     and the revision, all at once.
//
// Creating the tables first would oblige reads, writes, repairs and retention to skip them.
//
// A recovery uses steps 2 to 4 for the tablets that have no replica left (catalog.FromBackup). Those
// take the places of the lost tablets, in the tables that exist.
//
// Package job runs step 3 on each node, and the step waits for its goroutines.
package restore
