// Package iceberg builds the metadata that describes Parquet files as an Apache Iceberg table, in
// format version 2.
//
//	Table.Metadata    JSON     schemas and snapshots; each snapshot names a manifest list
//	ManifestList      Avro     the manifests of one snapshot
//	Manifest          Avro     data files with the bounds of their columns, or delete files
//	PositionDeletes   Parquet  the deleted rows of one data file
//	CombinedDeletes   Parquet  the same for several data files, which Polars rejects
//
// The package is pure: it has no clock, files or goroutines. Equal arguments produce identical
// bytes, so any node can recreate any object.
//
// Spec 0 is unpartitioned. A StableManifest or a StoredManifest may be partitioned by Days, so that
// engines need not read it. No spec has the hash buckets, because Nyala's hash function differs from
// Iceberg's.
//
// Engines cache objects by name, so a caller must never reuse a name for different content.
package iceberg
