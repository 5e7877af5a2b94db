package read

// Chooses the clients that get spreadsheet-safe CSV by default.

import (
	"net/http"
	"strings"

	"nyala/connector/read/query"
)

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
