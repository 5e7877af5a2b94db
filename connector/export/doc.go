// Package export writes a table's snapshot as a directory of Parquet files that any reader takes,
// with a manifest that names the snapshot's time and how much of each source it holds.
//
// The layout, under the directory asked for:
//
//	TABLE/event_time_day=2026-11-20/0001-<content hash>.parquet
//	TABLE/_manifest.json
//
// The manifest is written last, by rename: an export without one does not exist. It may be a file
// outside of TABLE, for readers that open only folders of nothing but Parquet files.
//
// Each range has a directory KEY=VALUE, as engines read partitions. KEY is the name of the range
// column and _day, _hour, _minute, or _from for another width. VALUE is the lower bound. No column
// has the name of a directory, since engines would take the directory's value: _folder is added
// where one would.
//
// Files have the form of package rowset, without dead rows. A file ends at about 256 MiB of rows.
// Its footer has the keys nyala.cluster, table, timestamp, rows, min_key, max_key (hex) and sources
// (JSON).
//
//	_manifest.json
//	format          1; 2 with since
//	cluster, table  names
//	table_id        differs if the table or the cluster is made anew
//	schema          version, columns (id, name, type, nullable), primary_key; ids are Parquet's field ids
//	timestamp       of the snapshot, microseconds since 1970 UTC
//	kept_from       a value of the range column: the table keeps no older ranges. Absent if it kept all
//	rows            of all files
//	files           each: path (from the manifest's directory), rows, bytes, sha256, min_key, max_key (encoded keys in hex), tablet
//	sources         each Kafka partition: connector, topic, topic_id, partition, complete_below, nothing_from:
//	                every record below the first offset is in, and none from the second on. For a snapshot
//	                of the past complete_below is 0: nothing is claimed
//	since           of an export of changes: manifest and timestamp of the one before; deleted_rows; deleted,
//	                the files in TABLE.deleted with the keys that are gone
//
// Package lake, below this one, writes the exports by schedule. Package place has folders and buckets.
package export
