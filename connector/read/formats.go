package read

// The row formats of HTTP responses, and the clients that get spreadsheet-safe CSV by default.

import (
	"fmt"
	"io"
	"net/http"
	"strings"

	"nyala/connector/arrowio"
	"nyala/connector/internal/parquetout"
	"nyala/connector/read/query"
	"nyala/store/batch"
	"nyala/store/schema"
)

// formatJSON is one array of objects.
const formatJSON = "json"

// formatOf is query.FormatOf, except that json is not an alias of NDJSON.
func formatOf(name string) string {
	if strings.EqualFold(strings.TrimSpace(name), formatJSON) {
		return formatJSON
	}
	return query.FormatOf(name)
}

// contentTypes maps each format to its content type.
var contentTypes = map[string]string{
	"ndjson":      "application/x-ndjson",
	formatJSON:    "application/json",
	"csv":         "text/csv; charset=utf-8",
	query.SafeCSV: "text/csv; charset=utf-8",
	"parquet":     "application/vnd.apache.parquet",
	"arrow":       arrowio.ContentType,
}

func (r *Reader) newRowWriter(format string, columns []schema.Column, w io.Writer) (query.RowWriter, error) {
	switch format {
	case formatJSON:
		return query.NewJSONArrayWriter(columns, w), nil
	case "arrow":
		return arrowio.NewWriter(columns, w), nil
	case "parquet":
		return newParquetRows(columns, w, r.parquetGroupBytes())
	}
	return query.NewRowWriter(format, columns, w)
}

// groupRowsMax bounds a row group of small rows. The writer keeps 8 bytes for each row besides its values.
const groupRowsMax = 500_000

// parquetRows writes one Parquet file, row group by row group.
type parquetRows struct{ file *parquetout.Writer }

func newParquetRows(columns []schema.Column, w io.Writer, groupBytes int64) (query.RowWriter, error) {
	file, err := parquetout.NewWriter(w, columns, parquetout.Options{
		Decimals:   parquetout.Int64Decimals,
		Fast:       true,
		GroupBytes: groupBytes,
		GroupRows:  int(min(groupBytes/16, groupRowsMax)),
	})
	if err != nil {
		return nil, fmt.Errorf("read: %w", err)
	}
	return parquetRows{file}, nil
}

// Write implements query.RowWriter.
func (p parquetRows) Write(b *batch.Batch) error { return p.file.Append(b, nil) }

// Close implements query.RowWriter.
func (p parquetRows) Close() error {
	_, err := p.file.Finish()
	return err
}

// formatRawCSV requests unescaped CSV, even from a browser.
const formatRawCSV = "csv-raw"

// csvFor maps the requested format to the one that the client gets. A file that a browser downloads
// is usually opened in a spreadsheet.
func csvFor(w http.ResponseWriter, r *http.Request, format string) string {
	switch format {
	case formatRawCSV:
		return "csv"
	case "csv":
		w.Header().Add("Vary", "Accept, Sec-Fetch-Mode, User-Agent")
		if isNavigation(r) {
			return query.SafeCSV
		}
	}
	return format
}

// isNavigation reports whether a person has opened the URL in a browser. Browsers send Sec-Fetch-Mode
// only to HTTPS and localhost. Java's HttpURLConnection accepts text/html by default.
func isNavigation(r *http.Request) bool {
	return r.Header.Get("Sec-Fetch-Mode") == "navigate" ||
		strings.Contains(r.Header.Get("Accept"), "text/html") && !strings.Contains(r.UserAgent(), "Java/")
}
