// Package spool keeps the rows that an engine of the SQL gateway has produced until their client
// reads them, so that a slow client does not hold the engine.
//
// A Spool is the queue of one result. All spools share a Store, which has a little memory and one
// temporary file. A file for each result would be simpler, but it would need a descriptor for each
// open cursor, and could not reuse the space of the rows that have been read.
//
// # The file
//
// The file has no name, so it ends with the process. It exists only while it has rows. It consists
// of pages of 16 KiB, and a block takes as many as it needs, in any order:
//
//	| bytes | content                         |
//	|-------|---------------------------------|
//	| n     | the block, encrypted by AES-GCM |
//	| 16    | its tag                         |
//
// Each spool has a random key that is only in memory. So a row that has been purged from the
// cluster cannot be recovered from the gateway's disk.
//
// # Goroutines and locks
//
// The package has no goroutines. A Spool's lock precedes the Store's. The Store's is held while
// it creates the file, and neither is held while the file is read or written.
package spool
