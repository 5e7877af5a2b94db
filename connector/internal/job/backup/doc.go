// Package backup takes backups of a running cluster, on a schedule and on request. Package vault
// stores them, and package restore reads them.
//
// One node writes a backup. It pins one replica of each tablet, its own if possible, and fetches the
// others' files from their nodes. A directory therefore need not be shared.
//
// A backup is not a snapshot at one time. It is a state that a crash could have left: each tablet
// has all records below the checkpoints, and a ledger for those above. snapshot.go has the rules.
//
// Package job runs each backup, which waits for its goroutines. No lock is held across I/O, except for
// the channel that admits one backup at a time.
package backup
