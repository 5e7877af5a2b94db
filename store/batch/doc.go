// Package batch defines the unit in which records move through the system: a set of rows in Arrow's
// columnar layout (validity bitmap, values, int32 offsets and bytes; little-endian; buffers aligned
// to 8 bytes). The same bytes serve as the Raft entry, the record in the write-ahead log, the rows
// of a MemRowSet and the result of a scan, so a row is decoded only once.
//
// Decoders use a Builder to build columns row by row. AppendWrite gathers rows from such columns
// into a log entry, in primary key order. ParseWrite returns a zero-copy view of an entry.
//
// # Entry
//
// All integers are little-endian, and offsets are relative to the start of the body. The leader
// sets the timestamp, the semantics and the header CRC. The body is immutable.
//
//	header, 40 bytes
//	 0  4  magic "NYE1"
//	 4  1  kind: 1 Write, 2 Rows (between nodes, never in a log), 3 Freeze, 4 Commit,
//	       5 Advance, 6 Fence, 7 Schema, 8 Compact, 9 Close, 10 Open, 11 Erase, 12 Offload, 13 Drop, 14 Joined
//	 5  1  format version, 1
//	 6  1  of a Write or an Erase: its Semantics, 0 before data format 8
//	 7  1  zero
//	 8  8  timestamp, microseconds since 1970
//	16  4  schema version
//	20  4  zero
//	24  4  body length in bytes
//	28  4  CRC32C of the body
//	32  4  CRC32C of bytes 0 to 32
//	36  4  zero
//
//	body of a Write
//	 0  4  rows
//	 4  4  columns
//	 8  4  segments
//	12  1  operation of all rows: 0 upsert, 1 insert, 2 delete, 3 update, 4 truncate, 5 merge, 6 remember;
//	       or 255: one byte a row. A truncation has no rows, or one with the columns of its Scope
//	13  1  1: rows have origins (segment and offset); 2: they have none, and segments carry their sources' progress; 0: neither
//	14  1  flags: 1 rows have clauses (data format 8); 2 an Expiry, 4 UnlessDeleted (data format 9);
//	       8 UnlessWritten (data format 10)
//	15  1  zero
//	16     segments, each: 8 start, 8 first, 8 next, 16 topic id, 4 partition, 4 settings version, 4 zero,
//	       4 name length, name, zeros to 8 bytes
//	 .     if rows have origins: 2 bytes a row, the segment; then 4 bytes a row, offset minus the segment's first
//	 .     if operations differ: 1 byte a row
//	 .     if rows have clauses: 8 count; each: 4 row, 4 returning, 4 and 4 lengths, condition, table, zeros to 8 bytes
//	 .     with an Expiry: 4 column id, 4 whether the rows are late; then 8 bytes a row, its bound
//	 .     with UnlessDeleted: 8 bytes a row
//	 .     with UnlessWritten: 8 bytes a row
//	 .     column directory, 32 bytes a column:
//	         4 column id, 1 kind, 1 precision, 1 scale, 1 form (0 dense, 1 sparse, 2 dictionary, 3 prefix),
//	         4 null count, 4 validity bitmap's offset (0: no nulls), 4 values' offset, 4 values' length,
//	         4 offsets' offset (0: none), 4 offset of the bitmap of cells that keep their current value (0: none)
//	 .     buffers
//	 .     64 zero bytes, so that word-wise readers may read past the end
//
//	kinds of columns: 1 bool, 2 int8, 3 int16, 4 int32, 5 int64, 6 float32, 7 float64, 8 decimal (an unscaled int64;
//	above 18 digits, 16 bytes of big-endian two's complement),
//	9 string, 10 binary, 11 uuid, 12 date (int32 days), 13 timestamp (int64 microseconds), 14 json,
//	15 list, 16 map, 17 struct (cells of package schema, data format 7)
//
// A sparse column (data format 6) has values and offsets only for its rows that are not null. So the
// size of an entry follows its values, however many columns the table has. A bool is never sparse.
//
// An entry may lack columns that none of its rows fills (data format 9, omit.go).
//
// A string, binary or json column outside the primary key may be packed (data format 7). With a
// dictionary, the buffer of its offsets has a code of 1 byte a row, zeros to 8 bytes, and then the
// offsets of the dictionary's values, as many as the highest code needs. With a prefix, the values
// start with the bytes that all rows share, the first offset is their length, and the rows lack them.
//
// The body of a Joined entry (data format 10) consists of one or more Writes, each with its own header.
// Only those have timestamps.
//
// Every part is aligned to 8 bytes.
package batch
