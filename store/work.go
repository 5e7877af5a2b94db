package store

// Background work whose attempts are reported to ManagerOptions.Attempted.

// The kinds of background work.
const (
	WorkFlush   = "flush"   // encoding, copying and committing the files of a flush or a compaction
	WorkCompact = "compact" // writing a compaction, on the leader
	WorkCopy    = "copy"    // fetching files for a replica that cannot catch up from the log
)

// attempted reports the outcome of an attempt. A nil error may also mean that the work is no longer
// due.
func (t *Tablet) attempted(work string, err error) {
	if report := t.manager.options.Attempted; report != nil {
		report(work, t.spec.ID, err)
	}
}
