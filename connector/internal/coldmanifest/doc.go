// Package coldmanifest defines the manifest that a tablet has beside its objects in cold storage, and reads
// the rows that it lists. With it, the objects can be loaded into a table after all replicas are lost. A
// running cluster never reads it.
//
// The file is TO/CLUSTER_ID/DIRECTORY/TABLET/manifest. Package job/cold writes it. It is one line of JSON:
//
//	{"version":1,"sha256":"HASH OF MANIFEST","manifest":MANIFEST}
//
// It has no value of any row, because a purge does not search it, and a bucket may keep its old versions.
//
// The package has no goroutines and no locks.
package coldmanifest
