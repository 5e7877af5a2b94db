package live

// The S3 endpoint: GET and HEAD of objects, whole or by range.

import (
	"encoding/xml"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"nyala/connector/web"
)

// IsObject tells whether a request is for the bucket of a cluster.
func IsObject(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, "/"+bucketPrefix) }

// ServeObject answers as S3 does. It looks at no signature.
func (s *Server) ServeObject(w http.ResponseWriter, r *http.Request) {
	cluster := s.reader.Node.Catalog().Cluster
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	n, ok := parseName(key)
	switch {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		writeS3Error(w, http.StatusMethodNotAllowed, "MethodNotAllowed", readOnly)
	case bucket != bucketOf(cluster):
		writeS3Error(w, http.StatusNotFound, "NoSuchBucket", fmt.Sprintf("got the bucket %s, want %s: this node is of another cluster", bucket, bucketOf(cluster)))
	case key == "":
		writeS3Error(w, http.StatusForbidden, "AccessDenied", "objects cannot be listed: the Iceberg catalog at /iceberg names them")
	case !ok:
		writeS3Error(w, http.StatusNotFound, "NoSuchKey", "there is no object "+key)
	default:
		if err := s.sendObject(w, r, n, time.UnixMicro(int64(cluster.Created))); err != nil {
			if r.Context().Err() == nil { // few engines show the text
				s.reader.Logger.Warn("object not served", "key", key, "error", err)
			}
			writeS3Error(w, statusOf(err), s3Codes[statusOf(err)], err.Error())
		}
	}
}

var s3Codes = map[int]string{
	http.StatusBadRequest: "InvalidRequest", http.StatusNotFound: "NoSuchKey", http.StatusGone: "NoSuchKey",
	http.StatusRequestedRangeNotSatisfiable: "InvalidRange", http.StatusServiceUnavailable: "ServiceUnavailable",
}

func writeS3Error(w http.ResponseWriter, status int, code, message string) {
	type Error struct{ Code, Message string }
	w.Header().Set("Content-Type", "application/xml")
	w.WriteHeader(status)
	_ = xml.NewEncoder(w).Encode(Error{code, message}) // who is gone needs no answer
}

// sendObject returns an error only before the answer has begun. Later it breaks the connection.
func (s *Server) sendObject(w http.ResponseWriter, r *http.Request, n name, modified time.Time) (err error) {
	size := n.size
	if n.kind == kindTicket {
		if size, err = s.read(r.Context(), n, nil, 0); err != nil {
			return err
		}
	}
	off, end, partial := parseRange(r.Header.Get("Range"), size)
	if off >= end {
		return web.Errorf(http.StatusRequestedRangeNotSatisfiable, "bad_range", "got the range %s, want a part of %d bytes", r.Header.Get("Range"), size)
	}
	piece := pieces.Get().(*[pieceBytes]byte)
	defer pieces.Put(piece)
	b := within(piece[:], off, end)
	if r.Method == http.MethodHead {
		b = nil
	}
	if _, err := s.read(r.Context(), n, b, off); err != nil {
		return err
	}
	h := w.Header()
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Length", strconv.FormatInt(end-off, 10))
	h.Set("Accept-Ranges", "bytes")
	h.Set("ETag", fmt.Sprintf(`"%032x-1"`, xxhash.Sum64String(r.URL.Path))) // with a dash it is taken for no MD5
	h.Set("Last-Modified", modified.UTC().Format(http.TimeFormat))
	if partial {
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", off, end-1, size))
		w.WriteHeader(http.StatusPartialContent)
	}
	for len(b) > 0 {
		if _, err := w.Write(b); err != nil {
			return nil // engines close connections when they have enough
		}
		if off += int64(len(b)); off == end {
			break
		}
		b = within(piece[:], off, end)
		if _, err := s.read(r.Context(), n, b, off); err != nil {
			panic(http.ErrAbortHandler) // the client asks again from here, and gets the error then
		}
	}
	return nil
}

var rangePattern = regexp.MustCompile(`^bytes=([0-9]*)-([0-9]*)$`)

// parseRange returns the bytes [off, end) that a Range header asks for. As with S3, anything but one
// range asks for all.
func parseRange(header string, size int64) (off, end int64, partial bool) {
	m := rangePattern.FindStringSubmatch(header)
	if m == nil || m[1]+m[2] == "" {
		return 0, size, false
	}
	first, _ := strconv.ParseInt(m[1], 10, 64) // a number that is too large becomes the largest
	last, _ := strconv.ParseInt(m[2], 10, 64)
	switch {
	case m[1] == "":
		return max(0, size-last), size, true
	case m[2] == "":
		return first, size, true
	}
	return first, min(last, size-1) + 1, true
}
