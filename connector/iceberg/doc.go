// Package iceberg describes Parquet files as a table of Apache Iceberg, format version 2.
//
//	Table.Metadata    JSON     schemas and snapshots; each snapshot names a manifest list
//	ManifestList      Avro     the manifests of one snapshot
//	Manifest          Avro     data files with the bounds of their columns, or delete files
//	PositionDeletes   Parquet  the dead rows of one data file
//
// The package only computes: it has no clock, no files and no goroutines. Equal arguments give equal
// bytes, so any node can make any object again.
//
// Tables are not partitioned: engines skip files by their bounds, and Nyala's hash is not Iceberg's.
// A delete file belongs to one data file, since Polars refuses others.
//
// Engines cache objects by name. So a caller must never use a name again for other bytes.
package iceberg
