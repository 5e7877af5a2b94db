package raftlog

// Removes everything that the log has written so far from the disk, for a purge.

// Retire marks the log's files for removal. Later entries are written to new files. The caller then
// truncates the logs that RetiredEntries lists, and calls RemoveRetired until it succeeds.
func (l *Log) Retire() error { return l.wal.Retire(identityGroup) }

// RetiredEntries returns, by group, the index of the last entry that keeps a retired file in use.
func (l *Log) RetiredEntries() map[uint64]uint64 { return l.wal.RetiredEntries() }

// RemoveRetired frees the retired files, in several steps. It returns nil once all are deleted.
func (l *Log) RemoveRetired() error { return l.wal.RemoveRetired(identityGroup) }
