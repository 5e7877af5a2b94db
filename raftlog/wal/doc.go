// Package wal is a node's write-ahead log. It stores the Raft logs and stable values of all groups
// in one log, so that a single fdatasync serves all of them (group commit). Only raftlog uses it,
// and it does not depend on Raft.
//
// # Goroutines
//
// The writer collects pending requests, writes and syncs them, and acknowledges them. The recycler
// preallocates files, removes surplus ones and writes the index. Close waits for both. Each write
// arms a timer that poisons the log if the disk hangs; it runs in a goroutine of the runtime.
// Callers compute the checksums of their own records, so that the writer mostly waits for the disk.
//
// # Locks
//
// WAL.mu guards all shared state, and is never held across I/O. A read takes it to locate the
// entry, and then reads without it. If the bytes are not the expected ones, the entry was removed
// and its file recycled in the meantime, so the read looks up the entry again.
//
// # Files
//
// The directory contains slots, which are files with sequential names such as 00000001.wal. A slot
// holds one segment at a time, and is recycled. The segment's number is in its header, and is
// unrelated to the slot's number. When no group needs a segment any more, its slot is reused at
// full size, because overwriting a file is faster than extending one. Synced writes use direct I/O
// (vfs.DirectFS) where it is available, and reads use the page cache. The format is the same either
// way. All integers are little-endian, and all checksums are CRC-32C.
//
// A purge retires all slots, which are then removed instead of recycled (retire.go).
//
// A segment starts with a header, which is zero-padded to a multiple of 4096 bytes:
//
//	off size
//	  0    8  "NYALAWAL"
//	  8    4  version, 1
//	 12    4  checksum of the header, excluding this field
//	 16    8  number of the segment; 0: the slot was prepared and never used
//	 24    8  salt, random for each use of the slot
//	 32    8  sequence of its first drain
//	 40    8  durable: every drain up to this sequence had been synced when this was written
//	 48    8  created, microseconds since 1970
//	 56    4  n, number of older segments that are needed
//	 60    4  zero
//	 64  24n  for each: number (8), offset where it ends (8), sequence of its last drain (8)
//
// Drains follow the header. A drain is the data of one write and one sync. Its sequence is one more
// than that of the previous drain, also across segments. It starts at a multiple of 4096, so that a
// synced page is never rewritten:
//
//	off size
//	  0    4  checksum of the rest of this header, seeded
//	  4    4  0x6e417264
//	  8    8  number of the segment
//	 16    8  salt of the segment
//	 24    8  sequence
//	 32    8  durable, as above
//	 40    4  length of header and records, excluding the padding to a multiple of 4096
//	 44    4  number of records
//	 48    4  checksum of the checksums of all records
//	 52    4  flags; 1: the log was closed with this drain
//	 56    8  written, microseconds since 1970
//	 64       records, each at a multiple of 8
//
// A record:
//
//	off size
//	  0    4  checksum of the rest of this header, seeded
//	  4    4  checksum of data and extensions, not seeded
//	  8    8  group
//	 16    8  index of the entry; in a state: the group's first index
//	 24    8  term; in a state: the index that the next entry must have
//	 32    8  when it was appended, by the caller's clock
//	 40    4  length of data
//	 44    4  length of extensions
//	 48    1  type: 1 entry, 2 state of a group, 3 state of a dropped group
//	 49    1  kind, defined by the caller
//	 50    6  zero
//	 56       data, then extensions, each zero-padded to a multiple of 8
//
// A seeded checksum is initialized with the checksum of the segment's number and salt (16 bytes).
// Stale data from a slot's previous use, and misplaced data, therefore never pass as valid.
//
// The data of a state record are the group's stable values: their count (4), and then, in key
// order, each key's length (4) and bytes and each value's length (4) and bytes. A state supersedes
// all earlier states of the group: entries below its first index are removed, and so are entries at
// or above its next index. Set, TruncateAfter, Reset, Drop and CutBelow each write a state. If
// a state is the only live record in its segment, it is rewritten at the head of the log, and the
// segment is freed.
//
// The optional file "index" lists the records that were needed as of one synced drain, the anchor.
// It is replaced when records worth 1/32 of a segment have become unneeded, and by Close:
//
//	off size
//	  0    8  "NYALAIX1"
//	  8    4  checksum of the rest of the file
//	 12    4  flags; 1: the log was closed with the anchor, and has not been opened since
//	 16    8  sequence of the anchor
//	 24    8  its offset in the last of the segments
//	 32       for each live segment: number (8), salt (8), n (4), and n times offset (4), size (4)
//
// # Recovery
//
// The newest segment is the one with the highest number in a valid header. Its header lists the
// older segments that are still needed and where each ends; Open reads and verifies them up to
// exactly there. It reads the newest segment up to the first invalid drain. The log ends there,
// unless a valid header says that a drain at or after that position had been synced. In that case
// durable data is lost, and Open fails with the position.
//
// With an index, Open reads only the listed records before the anchor. If anything is invalid, it
// starts over without the index. The search for later headers covers the rest of the newest
// segment, or 1 MiB if the index says that the log was closed there. Check ignores the index.
//
// Each drain is written only after the previous one was synced, so this distinguishes corruption
// from a torn write, with one exception: corruption in the last drain of a log that was not closed.
// Close writes an extra drain without entries, which proves that the previous one was synced.
//
// With PageCache, drains are not synced. Killing the process loses nothing, but after a power
// failure the log ends at the first drain that did not reach the disk. Full segments are synced in
// the background, and Close syncs everything. In either mode, Open rewrites the last drain and
// syncs what it has read before exposing it, because a sync by the previous process may have
// failed.
package wal
