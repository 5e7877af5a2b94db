// Package cold reads the files of a DiskRowSet that are in cold storage, such as S3.
//
// A replica keeps only a stub of such a rowset, which has the footers and indexes of both files. [Files]
// presents the stub and the two objects as the original files. So package rowset reads and verifies them like
// any others, and opens and prunes them without a request.
//
// The other bytes are fetched in blocks, which share the node's cache. There is no cache on disk: it would
// need its own space, eviction and purges.
//
// # The stub
//
// Integers are little-endian. A stub depends only on the two files, so each replica can write its own.
//
//	0   8  magic "NYCOLD1\n"
//	8      4 extents, each: 8 offset, 8 size. The first two are of the Parquet file, the others of the key file.
//	72  4  CRC32C of the bytes above
//	76     the bytes of each extent, which have the checksums of their files
//
// # Goroutines and locks
//
// Each request runs in a goroutine, so that several reads can wait for it, and a read can start several.
// [Reader.Close] cancels them, and waits. The lock of an object precedes that of the cache, and is never held
// across I/O.
package cold
