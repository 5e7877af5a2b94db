package ddl

// What a user must know besides the statements.

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"nyala/configs"
	"nyala/store/schema"
)

func (t *table) notes() []string {
	var notes []string
	add := func(applies bool, format string, args ...any) {
		if applies {
			notes = append(notes, fmt.Sprintf(format, args...))
		}
	}

	// What the engine cannot read, at least in the versions that are common.
	timestamp, unicode := firstWith(t.columns, schema.Timestamp), firstUnicodeName(t.columns)
	add(t.engine == Hive && timestamp != "" && !t.export.Int96,
		"Hive before version 4 cannot read the timestamps of column %s. For those versions, add timestamps: int96 to the export.",
		timestamp)
	add(t.engine == Hive && !t.export.Snappy,
		"Hive 2 cannot read files that are compressed with zstd. For that version, add compression: snappy to the export.")
	add((t.engine == Impala || t.engine == Athena) && unicode != "",
		"The engine may reject the name %s, which is not ASCII. If so, rename it, or leave it out with the export's columns.", unicode)
	add(t.engine == Impala,
		"Impala finds columns by their position, which changes when the table drops a column. "+
			"Set its query option PARQUET_FALLBACK_SCHEMA_RESOLUTION=name.")

	// Where the engine looks for the files.
	add(configs.IsHDFS(t.export.Location),
		"The location is in the engine's default file system. If that is another one, write the NameNode's RPC address after hdfs://.")
	add(strings.HasPrefix(t.folders.location, "file://"),
		"The location is a directory of the nodes. The engine's machines need it at the same path.")
	add(t.export.By == "", "Each folder is a full copy of the table, so a query must select one of them.")

	// How it learns of new folders.
	add(t.engine == Spark, "Run the last statement again to find new folders, and REFRESH TABLE after a folder has changed.")
	add(t.engine == Hive, "Run the last statement again to find new folders, unless your metastore discovers partitions itself.")
	add(t.engine == Impala, "Run the last statement again to find new folders, and REFRESH after a folder has changed.")
	add(t.engine == Athena,
		"The projected dates begin in %d. Change that to your oldest folder, "+
			"because a query without a condition on the date lists them all.",
		firstProjected.Year())
	return notes
}

// firstUnicodeName returns the first name of a column or a field that is not ASCII, or "".
func firstUnicodeName(columns []schema.Column) string {
	for c := range schema.Walk(columns) {
		if utf8.RuneCountInString(c.Name) < len(c.Name) {
			return c.Name
		}
	}
	return ""
}
