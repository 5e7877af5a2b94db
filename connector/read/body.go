package read

// Receives the body of a get or a scan in bounded memory.

import (
	"bytes"
	"io"
	"net/http"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"nyala/connector/web"
)

// A body longer than longBodyBytes is admitted before the rest of it is read.
const longBodyBytes = 16 * kib

// withBody passes a request's body to serve. Parsing multiplies its size by factor.
func (r *Reader) withBody(req *http.Request, limit, factor int64, serve func(body []byte) error) error {
	body, err := io.ReadAll(io.LimitReader(req.Body, longBodyBytes))
	if err == nil && len(body) == longBodyBytes {
		size := req.ContentLength
		if size < 0 || size > limit {
			size = limit
		}
		release, failed := r.Admit(req.Context(), size*factor)
		if failed != nil {
			return failed
		}
		defer release()
		body, err = io.ReadAll(io.MultiReader(bytes.NewReader(body), io.LimitReader(req.Body, limit+1-longBodyBytes)))
	}
	if int64(len(body)) > limit {
		return web.Errorf(http.StatusRequestEntityTooLarge, "too_large", "the body exceeds %d MiB: send fewer keys or values", limit/mib)
	}
	if err == nil {
		body, _, err = transform.Bytes(unicode.BOMOverride(transform.Nop), body)
	}
	if err != nil {
		return web.BadRequest("the body is incomplete: %v", err)
	}
	return serve(bytes.TrimSpace(body))
}
