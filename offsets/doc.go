// Package offsets determines which offsets are safe to commit and which records are duplicates. It
// is pure: it has no I/O, clock, goroutines or locks. Callers synchronize access to its values.
//
// A Source is a stream of numbered records: either a partition of one incarnation of a topic, as
// consumed by one connector, or a direct writer with its own sequence. Offsets are always exclusive
// upper bounds: a Range is [First, Next), and a ledger or checkpoint of n means that everything
// below n is done. Control records, filtered records and gaps left by log compaction advance them
// too.
//
//   - Each tablet has a Ledger, which maps each source to the next offset to apply. It rejects a
//     Segment that would leave a gap.
//   - A Ledger also has SettingsFloors. Once a connector's settings are being replaced, they fence
//     off records that were decided under the older settings.
//   - The owner of a source has a Tracker, which maintains the watermark below which every offset
//     is decided.
//   - The system group has the Checkpoints, which map each source to the watermark at which its
//     next owner starts. Each has a Mark, by which an owner notices that the log is no longer the
//     one that was read, and a Search finds the same position in a copy of the log.
//
// A seek starts a new run of a connector, in which segments and ledgers name new sources (InRun).
//
// Together they provide exactly-once delivery. For a source s and a tablet T, every record of s
// that belongs to T and is below max(ledger of T, checkpoint) is in T exactly once, because:
//
//   - An owner starts at or below the current checkpoint.
//   - A segment that would leave a gap is rejected, so a ledger never advances over a gap.
//   - Rows below the ledger are discarded, so resending is idempotent.
//   - A watermark counts only what a tablet has applied.
//
// Crashed owners, zombie owners, duplicated or delayed messages and stale reads of the checkpoint
// do not affect this. TestExactlyOnce explores every state of a bounded model, and shows that the
// invariant fails if any rule is removed.
//
// # Encodings
//
// Integers are little-endian and of fixed width. There is no checksum, because these bytes are
// always stored in a container that has one. The encoding is canonical: parsers reject other
// versions, unsorted or duplicate entries, negative numbers, lengths that exceed the input, and
// trailing bytes.
//
//	Source            bytes
//	connector length  2       at most MaxConnector
//	connector         length
//	topic id          16      zero for a direct writer
//	partition         4       int32
//
//	Ledger, Checkpoints
//	version           1       1
//	kind              1       'L', 'C', or 'B' for the sources' start offsets, a table that may precede 'C'
//	zero              2
//	count             4       uint32
//	entries           count times, in the order of Source.Compare:
//	  source          22 + length
//	  next            8       int64
//	and in a Ledger
//	count             4       uint32
//	settings floors   count times, ascending:
//	  connector       2 + length
//	  version         4       uint32: this connector's segments with an older version are rejected
//	rejections        from data format 8, for each source that has any, ascending:
//	  source          22 + length
//	  count           4       uint32
//	  each            12      int64 offset, uint32 column id
//
// From data format 9, Checkpoints may start with a table of the kind 'M'. It has the same header, and
// each of its entries is a source and a mark.
//
//	Mark              bytes
//	older stretch     32      int64 records, int64 time, uint64 hash of the first record, uint64 hash
//	newer stretch     32
//	recent            32      4 uint64 hashes, newest first
//	last              8       int64 offset
//	latest            8       int64 time
//	windows           32      twice int64 time, int64 records
//	unique            1       0 or 1
//	epoch             12      int32 number, int64 first offset; -1 and 0 if it is unknown
package offsets
