// Package lakecommit names and finds the commits of an Iceberg export. Commit N is the file
// metadata/vN.metadata.json at the export's destination. Package lake writes the commits, and package
// icebergcatalog registers them.
//
// The package has no goroutines and no locks.
package lakecommit
