package raftlog

// Checks and prints a closed log.

import (
	"io"

	"nyala/raftlog/wal"
	"nyala/store/vfs"
)

// Problem is corruption found by Check: the file's base name, the offset, and a description.
type Problem = wal.Problem

// Check verifies every record of a closed log without modifying it. It returns no problems if Open
// would accept the log.
func Check(fsys vfs.FS, dir string) ([]Problem, error) { return wal.Check(fsys, dir) }

// Dump prints a log record by record without modifying it. If the log is open, Dump shows some
// state between two writes.
func Dump(fsys vfs.FS, dir string, out io.Writer) error { return wal.Dump(fsys, dir, out) }
