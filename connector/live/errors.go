package live

// Errors in the forms that engines expect.

import (
	"cmp"
	"encoding/json"
	"encoding/xml"
	"errors"
	"net/http"
	"strings"

	"nyala/connector/web"
)

// WriteError responds to a request for the catalog or for an object.
func WriteError(w http.ResponseWriter, r *http.Request, err error) {
	if !IsObject(r) {
		writeCatalogError(w, err, "NotFoundException")
		return
	}
	status := statusOf(err)
	switch status {
	case http.StatusUnauthorized: // S3 has no such status
		status = http.StatusForbidden
	case http.StatusBadRequest: // DuckDB hangs on it
		status = http.StatusNotFound
	}
	code := s3Codes[status]
	if known, ok := errors.AsType[*web.Error](err); ok && known.Code != strings.ToLower(known.Code) { // already a code of S3
		code = known.Code
	}
	writeS3Error(w, status, code, err.Error())
}

func isColdFailure(err error) bool {
	_, body := web.Describe(err)
	return body.Code == "cold_unavailable"
}

var s3Codes = map[int]string{
	http.StatusForbidden: "AccessDenied", http.StatusNotFound: "NoSuchKey", http.StatusGone: "NoSuchKey",
	http.StatusRequestedRangeNotSatisfiable: "InvalidRange", http.StatusServiceUnavailable: "ServiceUnavailable",
}

func writeS3Error(w http.ResponseWriter, status int, code, message string) {
	type Error struct{ Code, Message string }
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	_ = xml.NewEncoder(w).Encode(Error{code, message}) // fails only if the client has left
}

// writeCatalogError responds with an exception of Iceberg. notFound is the one for status 404.
func writeCatalogError(w http.ResponseWriter, err error, notFound string) {
	status := statusOf(err)
	exception := cmp.Or(map[int]string{
		http.StatusUnauthorized: "NotAuthorizedException", http.StatusForbidden: "ForbiddenException", http.StatusNotFound: notFound,
		http.StatusMethodNotAllowed: "UnsupportedOperationException", http.StatusServiceUnavailable: "ServiceUnavailableException",
	}[status], "BadRequestException")
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	body := object{"error": object{"message": err.Error(), "type": exception, "code": status}}
	_ = json.NewEncoder(w).Encode(body) // fails only if the client has left
}
