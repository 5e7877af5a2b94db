// Package vfs abstracts the file system. All file writes use an FS, so that the same code runs on a
// real disk, on an in-memory file system that can lose power, and on one that injects errors. It
// also lets tests assert the order of durability calls.
//
// It is a leaf package: it imports no package of ours except assert, has no goroutines, and knows
// no file format. The implementations are:
//
//   - OS is the real file system. File.Sync is fdatasync on Linux and a full fsync elsewhere.
//   - Mem is in memory, and simulates the crash behaviour that a disk is allowed to have.
//   - Faulty makes selected calls fail, stall, hang or write short.
//   - Recorder records the mutating calls.
//
// An FS may implement DirectFS, whose writes bypass the page cache. All of the above do, OS only on
// Linux.
//
// Names are slash-separated paths. The error for a missing file satisfies errors.Is(err,
// fs.ErrNotExist). A file is safe for concurrent use, except for Write, which advances the file's
// position.
//
// On every FS, a file's content survives a power failure after Sync, and a directory's entries
// (created, renamed and removed files, and new directories) survive after SyncDir. A synced file
// can be lost if its directory was not synced.
package vfs
