// Package rowset writes and reads DiskRowSets. A DiskRowSet is an immutable set of rows in primary
// key order, stored in two files:
//
//   - N.parquet contains the rows, in a form that any Parquet reader can read. Because a table's
//     schema is known only at run time, the package has its own column chunk writer on top of
//     parquet-go's exported encodings. The file is read in typed pages, never row by row.
//   - N.keys contains what Parquet cannot: a Bloom filter, the encoded primary keys for point
//     lookups, each row's insert time, and the checksums of the Parquet file.
//
// Both files are deterministic: their bytes depend only on the rows and the Format, not on the
// batching or the processor. Replicas with the same rows therefore write identical files.
//
// A Writer creates both files from rows in memory, or compacts several DiskRowSets. A Stream writes
// only a Parquet file, from batches that arrive in order; exports use it. A Handle reads a DiskRowSet:
// Find, Lookup and Locate for keys, AppendInsertTimes, and Load for a RowSet, which scans columns.
// Verify is a full integrity check.
//
// The package has no goroutines, and holds no lock across I/O. A Handle, a RowSet and a Cache are
// safe for concurrent use. A Writer, a Stream and a Scan are not.
//
// # Usage
//
//	w, err := NewWriter(schema, Options{})
//	written, err := w.Write(fsys, "dir/7", &Rows{Batches, Refs, Births}) // dir/7.parquet, dir/7.keys
//	err = written.Sync()                                                 // both files; then the caller syncs the directory
//
//	summary, rows, err := Summarize(fsys, "dir/7")                       // for the manifest
//	h := NewHandle(fsys, "dir/7", HandleOptions{...})
//	hits, err := h.Find(keys, hashes, at, hits)                          // the same hashes serve all rowsets
//	rs, err := h.Load()
//	scan, err := rs.Scan(ScanOptions{Columns, Where, At, Mask})
//	for { some, err := scan.Next() }                                     // some.Batch, some.Numbers (of rows)
//
//	err = w.MergeInto(ctx, fsys, []Input{{RowSet: a}, {RowSet: b, LeftOut: dead}}, fileRows, base, done)
//	err = Order(ctx, inputs, func(input int, row uint32) error)          // one call for each row of the outputs
//
//	st, err := NewStreamTo(out, schema, Options{Level: Default, SHA256: true})
//	err = st.Append(batch, rows)                                         // in order; then info, err := st.Finish()
//
// # Memory
//
// A Handle reads on demand, and works with a Cache of any size. From the most to the least
// valuable, the Cache keeps:
//
//   - footers, key indexes, and the checksums of pieces;
//   - the metadata of those column chunks of wide files that predicates use (see chunkRef);
//   - segments of key filters, ordered by probes per byte;
//   - the key blocks and insert times that writes use, the column indexes of small pages, and the
//     columns that sparse rows fill (see nullPatterns);
//   - what point reads use, including the decoded pages of scans that set ScanOptions.Cached. An
//     eighth of the Cache is always available for these.
//
// Every byte is verified when it is read, through a chain of checksums that starts at
// Summary.Checksum. After any failure, the bytes are read from an OtherCopy. The key filter and the
// insert times have only one checksum each. They are streamed once to compute a checksum for each
// piece: the filter after enough lookups to pay for that, and the insert times at their first use.
//
// MergeInto, Order and Verify stream, and cache no data. A merge holds the indexes of its inputs, a
// page of each, and the filter and index of one output. See MergeIntoBytes and SpillSuffix.
//
// # N.parquet
//
// The file has version 2 data pages with CRCs, a column index and an offset index. Field ids are
// the column ids. The codec is ZSTD, and a page that does not shrink is stored uncompressed. The
// encodings are PLAIN for uuid, floats and bool, DELTA_BINARY_PACKED for integers, and
// DELTA_LENGTH_BYTE_ARRAY for text. A dictionary is used where it pays off, except for integer key
// columns. That is judged by a chunk's first rows, and with LargeDictionaries by all rows of a chunk
// of floats. A chunk that contains a NaN has neither bounds nor a column index, because a reader that
// sorts NaN highest would wrongly prune its rows. The footer has the keys nyala.format,
// nyala.schema (JSON), and any that the caller adds.
//
// Small integers are INT32, decimals INT64 with DECIMAL, uuids and decimals of more than 18 digits
// FIXED_LEN_BYTE_ARRAY(16), dates DATE, and timestamps TIMESTAMP in UTC microseconds.
// Options.Int32Decimals stores small decimals as INT32. A row group has at most 500,000 rows.
//
// The files of a Stream, and those that an Encoder serves, lack the statistics of some chunks with
// nulls, because DuckDB misreads them (null_safe.go).
//
// # Portable files
//
// With Options.Portable, a Stream writes for old readers. Its data pages have version 1, and are all
// compressed, with ZSTD or SNAPPY. Values are PLAIN, or ids in PLAIN_DICTIONARY, and levels are RLE.
// Chunks of numbers also have the deprecated statistics. Timestamps may be INT96, and decimals
// FIXED_LEN_BYTE_ARRAY of the fewest bytes; such a leaf has no column index and no Bloom filter. The
// footer has nyala.format 2, and its schema needs no key. A File reads both kinds. With
// Options.Spill, the file has one row group of any size (one_group.go).
//
// # Bloom filters
//
// Each chunk of a column with schema.Column.Bloom is followed by Parquet's split block Bloom filter
// of its values. Its size is the power of two that has 10 to 20 bits per distinct value, so 1 MiB
// for 500,000 of them. A filter of floats always contains 0, -0 and NaN. Some values are in it in
// two forms, and count twice: a decimal of 16 bytes in Iceberg's shorter form, and an integer or a
// float of 4 bytes in the 8 bytes that it can be widened to. The header and each 4 KiB of a filter
// have a checksum in N.keys, like a page. A scan for Equal or In reads only the pieces that it
// needs, and ignores a filter that it cannot verify, such as that of an export.
//
// # Nested columns
//
// Only this package knows repetition and definition levels. Its callers pass and receive cells
// (schema/cell.go). A list or a map is Parquet's three-level LIST or MAP, and a struct is a group.
// Each element, key, value and field has its field id, and all but map keys are optional. A leaf is
// encoded like a flat column of its type. A page starts at a row, and ends with the row that fills
// it. Levels count towards the size of pages and row groups.
//
// The writer shreds one leaf at a time, and leaves out the fields that its schema has dropped. A
// merge reads one leaf of each input at a time. A scan assembles canonical cells from the leaves
// that ScanOptions.Columns and Fields select. Its only predicates on a nested column are IsNull and
// IsNotNull, which prune no pages.
//
// # N.keys
//
// All integers are little-endian. Keys use an order-preserving encoding, so they compare as bytes
// (schema.AppendKeyValue).
//
//	 0     8  magic "NYKEYS1\n"
//	 8        sections, each zero-padded to 8-byte alignment: see below
//	 .        footer
//	 .     4  length of the footer in bytes
//	 .     4  CRC32C of the footer and its length
//	 .     8  magic "NYKEYS1\n"
//
//	footer, 168 bytes and the bounds
//	 0     4  version: 1 for FirstFormat, otherwise 2
//	 4     4  rows
//	 8     8  minimum insert time
//	16     8  maximum insert time
//	24     8  size of the Parquet file
//	32     4  length of the minimum key   36     4  length of the maximum key
//	40     4  number of sections, 5       44     4  Format
//	48        sections: 8 offset, 8 length, 4 CRC32C of the section and its padding, 4 zero
//	 .        minimum key, maximum key
//
//	section 0, bloom: blocks of 32 bytes, split block Bloom filter of Parquet, xxHash64 of the encoded key
//	section 1, index: the first key and the position of each key block, see keysWriter.putIndex
//	section 2, blocks: see keyBlock and sharedMark; each block carries its own CRC32C in the index
//	section 3, insert times: see insertTimes
//	section 4, pages: 8 bytes, where the pages of the Parquet file end; CRC32C of every page in its order; CRC32C of the rest
package rowset
