// Package icebergcatalog registers scheduled exports in an Iceberg REST catalog.
//
// The destination stays the source of truth, and the catalog only points at its newest metadata
// file. Committing through the catalog instead would let it write metadata files into the
// destination, and would stop the export whenever the catalog is down.
//
// The package has no goroutines, and keeps no connections.
package icebergcatalog
