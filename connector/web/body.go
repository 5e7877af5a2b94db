package web

// Reads the body of a request.

import (
	"encoding/json"
	"net/http"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// JSONBody returns a decoder for a request's body of at most limit bytes. The body is UTF-8, unless
// a byte-order mark says otherwise.
func JSONBody(w http.ResponseWriter, r *http.Request, limit int64) *json.Decoder {
	body := http.MaxBytesReader(w, r.Body, limit)
	return json.NewDecoder(transform.NewReader(body, unicode.BOMOverride(transform.Nop)))
}
