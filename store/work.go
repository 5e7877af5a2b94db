package store

// Background work whose attempts are reported to ManagerOptions.Attempted.

// The kinds of background work.
const (
	WorkFlush   = "flush"   // encoding, copying and committing the files of a flush or a compaction
	WorkCompact = "compact" // merging files, on the leader
	WorkCopy    = "copy"    // fetching the files of a replica that the log cannot bring up to date
)

// attempted reports how an attempt ended. A nil error also means that the work is no longer due.
func (t *Tablet) attempted(work string, err error) {
	if report := t.manager.options.Attempted; report != nil {
		report(work, t.spec.ID, err)
	}
}
