// Package export writes a snapshot of a table as a directory of standard Parquet files. A manifest
// records the snapshot's timestamp and the offsets that it covers in each source.
//
// The layout under the destination directory is:
//
//	TABLE/event_time_day=2026-11-20/0001-<content hash>.parquet
//	TABLE/_manifest.json
//
// The manifest is written last, with a rename, so an export without one is incomplete. It may be
// placed outside TABLE, for readers that require a directory with only Parquet files.
//
// Each range has a Hive-style partition directory, KEY=VALUE. KEY is the name of the range column
// plus _day, _hour or _minute, or _from for any other width. VALUE is the lower bound. If KEY would
// equal a column's name, _folder is appended, because engines would otherwise use the directory's
// value for that column.
//
// Package parquetout writes the files, which contain no deleted rows. Each holds up to about
// 256 MiB of rows. Its footer has the keys nyala.cluster, table, timestamp, rows, min_key, max_key
// (hex) and sources (JSON).
//
//	_manifest.json
//	format          1; 2 with since
//	cluster, table  names
//	table_id        changes if the table or the cluster is recreated
//	schema          version, columns (id, name, type, nullable), primary_key; ids are Parquet's field ids
//	timestamp       of the snapshot, microseconds since 1970 UTC
//	kept_from       a value of the range column: the table keeps no older ranges. Absent if it kept all
//	rows            of all files
//	files           each: path (relative to the manifest), rows, bytes, sha256, min_key, max_key (encoded keys in hex), tablet
//	sources         each Kafka partition: connector, topic, topic_id, partition, complete_below, nothing_from:
//	                every record below the first offset is included, and none from the second on. For a past
//	                snapshot, complete_below is 0, which claims nothing
//	since           in an incremental export: manifest and timestamp of the previous one; deleted_rows; deleted,
//	                the files in TABLE.deleted with the deleted keys
//
// The subpackage lake implements scheduled exports. Package place abstracts the destinations, which
// are directories and buckets.
package export
