package live

// The S3 endpoint, which supports GET and HEAD of objects, with or without a range.

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/web"
)

// IsObject reports whether a request is for a cluster's bucket.
func IsObject(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, "/"+bucketPrefix) }

// Bucket returns the name of a cluster's bucket.
func Bucket(c catalog.Cluster) string { return bucketOf(c) }

// ServeObject serves an object like S3. Package access has checked the signature.
func (s *Server) ServeObject(w http.ResponseWriter, r *http.Request) {
	cluster := s.reader.Node.Catalog().Cluster
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	n, ok := parseName(key)
	switch {
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		writeS3Error(w, http.StatusMethodNotAllowed, "MethodNotAllowed", readOnly)
	case bucket != bucketOf(cluster):
		writeS3Error(w, http.StatusNotFound, "NoSuchBucket", fmt.Sprintf("got the bucket %s, want %s: this node belongs to another cluster",
			bucket, bucketOf(cluster)))
	case key == "":
		writeS3Error(w, http.StatusForbidden, "AccessDenied", "objects cannot be listed: use the Iceberg catalog at /iceberg")
	case !ok:
		writeS3Error(w, http.StatusNotFound, "NoSuchKey", "there is no object "+key)
	default:
		if err := s.checkRights(r, n); err != nil {
			WriteError(w, r, err)
		} else if err := s.sendObject(w, r, n, time.UnixMicro(int64(cluster.Created))); err != nil {
			if r.Context().Err() == nil { // log it, because few engines show the message
				s.reader.Logger.Warn("object not served", "key", key, "error", err)
			}
			WriteError(w, r, err)
		}
	}
}

// checkRights returns an error unless the client of a request may read an object.
func (s *Server) checkRights(r *http.Request, n name) error {
	table := ""
	if t, ok := s.reader.Node.Catalog().TableByID(n.table); ok {
		table = t.Name
	}
	return access.CheckObject(r.Context(), uint64(n.table), table)
}

// sendObject returns an error only before the response has started. After that, it aborts the
// connection.
func (s *Server) sendObject(w http.ResponseWriter, r *http.Request, n name, modified time.Time) (err error) {
	size := n.size
	if n.kind == kindTicket {
		found, err := s.read(r.Context(), n, nil, 0, 0)
		if err != nil {
			return err
		}
		size = found.size
	}
	off, end, partial := parseRange(r.Header.Get("Range"), size)
	if off >= end {
		return web.Errorf(http.StatusRequestedRangeNotSatisfiable, "bad_range", "got the range %s, want a part of %d bytes",
			r.Header.Get("Range"), size)
	}
	piece := pieces.Get().(*[pieceBytes]byte)
	defer pieces.Put(piece)
	b := within(piece[:], off, end)
	if r.Method == http.MethodHead {
		b = nil
	}
	until := end
	if end == size { // some engines ask for the rest of the file, and close the connection when they have enough
		until = 0
	}
	found, err := s.read(r.Context(), n, b, off, until)
	if err != nil {
		return err
	}
	h := w.Header()
	if len(b) > 0 {
		s.describeCold(h, n, min(end, found.coldEnd)-off)
	}
	h.Set("Content-Type", "application/octet-stream")
	h.Set("Content-Length", strconv.FormatInt(end-off, 10))
	h.Set("Accept-Ranges", "bytes")
	h.Set("ETag", fmt.Sprintf(`"%032x-1"`, xxhash.Sum64String(r.URL.Path))) // the dash tells clients that this is not an MD5
	h.Set("Last-Modified", modified.UTC().Format(http.TimeFormat))
	if partial {
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", off, end-1, size))
		w.WriteHeader(http.StatusPartialContent)
	}
	for len(b) > 0 {
		if _, err := w.Write(b); err != nil {
			return nil // engines close the connection once they have read enough
		}
		off += int64(len(b))
		if off == end {
			break
		}
		b = within(piece[:], off, end)
		if _, err := s.read(r.Context(), n, b, off, until); err != nil {
			panic(http.ErrAbortHandler) // the client retries from this offset, and then gets the error
		}
	}
	return nil
}

// describeCold announces the cold bytes of a response, by which the SQL gateway limits a statement.
func (s *Server) describeCold(h http.Header, n name, bytes int64) {
	if bytes <= 0 {
		return
	}
	h.Set(api.ColdBytesHeader, strconv.FormatInt(bytes, 10))
	if t, ok := s.reader.Node.Catalog().TableByID(n.table); ok && t.Schema.Range != nil {
		h.Set(api.TableHeader, url.QueryEscape(t.Name))
		h.Set(api.RangeColumnHeader, url.QueryEscape(t.Schema.Columns[t.Schema.Range.Column].Name))
	}
}

var rangePattern = regexp.MustCompile(`^bytes=([0-9]*)-([0-9]*)$`)

// parseRange returns the byte range [off, end) that a Range header requests. As in S3, anything
// other than a single range selects the entire object.
func parseRange(header string, size int64) (off, end int64, partial bool) {
	m := rangePattern.FindStringSubmatch(header)
	if m == nil || m[1]+m[2] == "" {
		return 0, size, false
	}
	first, _ := strconv.ParseInt(m[1], 10, 64) // saturates on overflow
	last, _ := strconv.ParseInt(m[2], 10, 64)
	switch {
	case m[1] == "":
		return max(0, size-last), size, true
	case m[2] == "":
		return first, size, true
	}
	return first, min(last, size-1) + 1, true
}
