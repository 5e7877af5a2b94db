package routes

// The Parquet exports in the description of a table.

import (
	"os"
	"path/filepath"

	"nyala/configs"
	"nyala/connector/api"
)

// parquetExports describes those exports of a table that have format: parquet.
func parquetExports(all []configs.Export, table string) (list []api.ParquetExport) {
	for _, e := range all {
		if e.Table != table || e.Format != configs.FormatParquet {
			continue
		}
		list = append(list, api.ParquetExport{
			To:       e.To,
			Location: absoluteLocation(e),
			Path:     e.Path,
			By:       e.By,
			Columns:  e.ColumnNames(),
			TextUUID: e.TextUUID,
			Int96:    e.Int96,
			Snappy:   e.Snappy,
		})
	}
	return list
}

// absoluteLocation resolves a directory as this node would for the export. If it cannot, the status of
// the export says why.
func absoluteLocation(e configs.Export) string {
	location, _, err := e.OnThisMachine(os.LookupEnv)
	if err == nil && configs.IsDirectory(location) {
		location, err = filepath.Abs(location)
	}
	if err != nil {
		return e.To
	}
	return filepath.ToSlash(location)
}
