package sequences_test

import (
	"fmt"
	"net/http"
	"time"
)

// The export with format: parquet, which a sequence has beside its Iceberg export. Its settings follow
// from others, because draws of their own would change what the fixed seeds cover.

func (d *definition) foldersTo() string { return fmt.Sprint("/lake/parquet", d.restoredIn) }

// foldersSection has a folder for each day of a table with such ranges, and otherwise full copies.
func (d *definition) foldersSection() object {
	e := object{"table": d.table, "to": d.foldersTo(), "format": "parquet"}
	if d.buckets == 2 { // which a rebuild changes
		e["timestamps"], e["compression"] = "int96", "snappy"
	}
	if d.ranges != "day" {
		e["keep"] = "1m"
		return e
	}

	// In this zone, the day with today's rows ends a minute after the start.
	e["by"], e["path"], e["time_zone"], e["wait"] = "day", "dt={yyyy}-{MM}-{dd}", "-00:01", "0s"
	return e
}

// compareFolders waits until the folders have the table's rows.
func (c *cluster) compareFolders() {
	if c.want.ranges == "day" {
		start, _ := time.Parse(time.RFC3339, today)
		time.Sleep(time.Until(start.Add(time.Minute)))
	}

	// The export writes nothing until the table is known to be complete, which takes a few seconds.
	var err error
	for range 30 {
		time.Sleep(time.Second)
		c.call(http.MethodPost, "exports", "", nil)
		if err = c.CompareFolders(c.T.Context(), "n1", c.want.table, c.want.foldersTo()); err == nil {
			return
		}
	}
	check(err)
}
