// Package duty keeps the catalog's record of recurring work current: which backups, exports and scrubs
// must happen, and when each last succeeded (catalog.Duty). The status judges them by that record.
//
// The workers do not write the record themselves. Each node instead compares the newest results that
// it knows with the catalog. So a success is also recorded if a user requested the run, if the catalog
// had no quorum at the time, or if a recovery has set the catalog back.
//
// The node runs Recorder.Run. The package has no other goroutine, and no lock.
package duty
