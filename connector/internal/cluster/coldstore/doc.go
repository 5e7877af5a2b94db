// Package coldstore is a node's access to the destinations of cold ranges, with the credentials of its own
// file. It ends each request that makes no progress, and knows whether the last reads have succeeded. Package
// cold, below job, decides what is written and deleted.
//
// Everything is addressed by its location, which is one of these:
//
//	TO/CLUSTER_ID/owner/NUMBER                          a claim
//	TO/CLUSTER_ID/owner/disputed                        the mark of two clusters that have met
//	TO/CLUSTER_ID/owner/copy, question, answer          signs of life of clusters with the same id
//	TO/CLUSTER_ID/DIRECTORY/TABLET/ROWSET-HASH.parquet  a file of a rowset; likewise .keys
//	TO/CLUSTER_ID/DIRECTORY/TABLET/FILE~RANDOM.upload   the mark of an unfinished upload of FILE
//	TO/CLUSTER_ID/DIRECTORY/TABLET/manifest             which of those rows are live (package coldmanifest)
//
// Probes, and the comparisons of Standins, run in goroutines of the node. No lock is held across I/O.
package coldstore
