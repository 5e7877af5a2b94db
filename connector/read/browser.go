package read

// Which clients get CSV that is safe for spreadsheets without asking for it.

import (
	"net/http"
	"strings"

	"nyala/connector/read/query"
)

// formatRawCSV is CSV as programs get it, also for a browser.
const formatRawCSV = "csv-raw"

// csvFor returns the format in which a client gets the one that it has named. A file that a browser
// downloads is usually opened in a spreadsheet.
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
