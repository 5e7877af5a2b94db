// Package live shows each table as a read-only Apache Iceberg table. A node is the REST catalog, and
// the S3 endpoint of the files. Nothing is copied or committed: all that engines read beside the
// stored pages is made when they ask for it.
//
// # The way of a query
//
//  1. The engine loads a table (catalog.go). The node settles the table as any read does, and rounds
//     that time down to a second. This instant is the snapshot's id, on all nodes and for all tables.
//  2. A replica of each tablet lists its files as of the instant (listing.go): DiskRowSets, runs of
//     rows in memory, and for each a position delete file if it has rows to hide.
//  3. The node makes manifests, the manifest list and the metadata of that (snapshot.go).
//  4. The engine reads these objects by ranges (s3.go). The node answers from its cache, its replicas
//     or other nodes (objects.go).
//
// # Names
//
// Engines cache by name, so a name must never stand for other bytes. A name says how its object is
// made, and ends with its size and hash (names.go). So any replica can make it again, and one that
// gets other bytes refuses.
//
// The manifest lists of earlier snapshots are named before they are made, and have no hash. Their
// names carry a ticket instead. Only the process that gave it out makes such a list, and it
// remembers the hash for as long as the ticket holds (tickets.go).
//
// # Memory and goroutines
//
// Three caches take a tenth of the store's budget at most, which counts them. A request holds
// one piece of an object. The package has no goroutine that outlives a request, but for the short
// ones that tell other nodes to keep files. No lock is held while another of this package is taken.
package live
