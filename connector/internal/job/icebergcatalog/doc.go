// Package icebergcatalog registers scheduled exports in Iceberg catalogs.
//
// The destination stays the source of truth. An export commits there, and its catalog follows. If the
// export committed through the catalog instead, it would stop whenever the catalog is down.
//
//	metadata/vN.metadata.json              commit N, which no catalog ever gets
//	catalog/N-nyala-RANDOM.metadata.json   a copy of it, with the properties and comments of the catalog's owner
//	catalog/NNNNN-UUID.metadata.json       a file that the catalog has written itself
//
// A catalog gets only copies, because it may delete the file of a registration that fails (copy.go).
// Releases up to 0.6.0 left theirs in metadata/, where they are recognized and removed too.
//
// # REST catalogs
//
// A registration loads the table, compares it with the newest commit, sends one change, and repeats
// that until the two agree (rest.go). The change depends on what the catalog has:
//
//   - No table: a copy is registered.
//   - This export: a copy overwrites the registration. Most catalogs cannot do that, and get the
//     differences through their commit protocol (rest_updates.go). Such a table is never dropped.
//   - An earlier export to this location, or a file of it that is lost: the export has started over. A
//     copy overwrites the registration, or else the table is dropped and registered again.
//   - A table at another location: nothing is changed.
//
// The package has no goroutines, and keeps no connections.
package icebergcatalog
