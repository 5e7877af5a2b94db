// Package erase deletes rows by condition, purges them from all files, and expires rows (expire.go)
// and dead letters.
//
// A delete reads the keys of the matching rows, and sends them to their tablets in a store.Erase.
// That spares a row that was replaced since the read, and the tablet is then read again.
//
// A purge then clears or names each entry of a registry (places.go). Each step is idempotent, so the
// request can be repeated. These depend on their order:
//
//  1. Each tablet that stores a matching row, live or dead, gets a purge time. It then rewrites its
//     files on its own (store/purge.go), except those that lack the keys of these rows (exempt.go).
//     Sleeping tablets are searched without waking them. A purge by value also removes the dead rows
//     whose matching versions may be gone (remnants.go).
//  2. The checkpoints pass the deleted rows. Otherwise a connector could send them again, and they
//     would be deduplicated only after they were written to the log.
//  3. Dead letters and their replayed rows are purged like rows.
//  4. The catalog records the purge, and each node's Cleaner removes its old files and log segments.
//  5. The scheduled exports are rewritten. A former leader may still have been exporting from the
//     old files, and its Cleaner has waited for that read.
//  6. The caches are cleared, now that no file can refill them.
//
// Only the request knows the values. Tablets and Cleaners work by time, so a node that was down
// needs no values, and the catalog and the logs never have them. Errors may quote a condition, so
// they are returned to the client and never logged.
//
// Package job runs the Cleaner, the daily renewal of the log, the expiry and the clearing after a drop.
// A request runs in a goroutine of its own, with one more for each of up to tabletsAtOnce tablets; the
// handler waits for all.
package erase
