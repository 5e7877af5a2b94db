package placetest

// A small S3 server with one bucket.

import (
	"bytes"
	"crypto/md5"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"time"
)

// The address of an S3 server, and its bucket. It accepts any keys.
const (
	S3Server = "s3-server:9000"
	Bucket   = "bucket"
)

// S3 is a bucket in memory.
type S3 struct {
	mu struct {
		sync.Mutex
		objects  map[string][]byte
		uploads  map[string]*multipart // by id
		lastID   int
		versions map[string][]version // oldest first, including the current one; nil without versioning
		byKey    bool                 // see ListUploadsByKey
	}
}

type multipart struct {
	key   string
	parts map[string][]byte // by their numbers, which are padded to sort
}

// StartS3 adds a server with an empty bucket to a network.
func StartS3(n *Network) *S3 {
	s := &S3{}
	s.mu.objects = map[string][]byte{}
	s.mu.uploads = map[string]*multipart{}
	n.Serve(S3Server, http.HandlerFunc(s.serve))
	return s
}

// Keys returns the keys of all objects, including those with only old versions, and of unfinished uploads, sorted.
func (s *S3) Keys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	keys := slices.Collect(maps.Keys(s.mu.objects))
	for key := range s.mu.versions {
		if _, isCurrent := s.mu.objects[key]; !isCurrent {
			keys = append(keys, key)
		}
	}
	for _, u := range s.mu.uploads {
		keys = append(keys, u.key)
	}
	slices.Sort(keys)
	return keys
}

// ListUploadsByKey makes the server list an unfinished upload only if the prefix is its entire key, as MinIO does.
func (s *S3) ListUploadsByKey() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.byKey = true
}

// IgnoreHeader returns a fault with which a server does not see a header.
func IgnoreHeader(name string) Fault {
	return func(w http.ResponseWriter, r *http.Request, server http.Handler) {
		r.Header.Del(name)
		server.ServeHTTP(w, r)
	}
}

func (s *S3) serve(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	response := httptest.NewRecorder()
	s.mu.Lock()
	s.serveLocked(response, r, body)
	s.mu.Unlock()

	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w) // the client may have left
}

func (s *S3) serveLocked(w http.ResponseWriter, r *http.Request, body []byte) {
	bucket, key, _ := strings.Cut(r.URL.Path[1:], "/")
	params := r.URL.Query()
	data, exists := s.mu.objects[key]

	switch {
	case bucket != Bucket:
		rejectS3(w, http.StatusNotFound, "NoSuchBucket")
	case params.Has("location"):
		fmt.Fprint(w, "<LocationConstraint/>")
	case params.Has("versioning") && s.mu.versions == nil:
		fmt.Fprint(w, "<VersioningConfiguration/>")
	case params.Has("versioning"):
		fmt.Fprint(w, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	case params.Has("versions"):
		s.listVersionsLocked(w, params.Get("prefix"), params.Get("delimiter") != "")
	case params.Has("uploads"), params.Has("uploadId"):
		s.serveUploadLocked(w, r, key, body)
	case key == "":
		s.listLocked(w, params.Get("prefix"), params.Get("delimiter") != "")
	case r.Method == http.MethodPut:
		s.storeLocked(w, r, key, body)
	case r.Method == http.MethodDelete:
		s.deleteLocked(w, key, params.Get("versionId"))
	case !exists:
		rejectS3(w, http.StatusNotFound, "NoSuchKey")
	case startsBeyond(r, len(data)):
		rejectS3(w, http.StatusRequestedRangeNotSatisfiable, "InvalidRange")
	default:
		s.describeVersionLocked(w, key)
		w.Header().Set("ETag", etagOf(data))
		http.ServeContent(w, r, "", time.Unix(1, 0), bytes.NewReader(data))
	}
}

func (s *S3) serveUploadLocked(w http.ResponseWriter, r *http.Request, key string, body []byte) {
	params := r.URL.Query()
	id := params.Get("uploadId")
	upload := s.mu.uploads[id]

	switch {
	case r.Method == http.MethodGet:
		s.listUploadsLocked(w, params.Get("prefix"), params.Get("upload-id-marker"))
	case id == "":
		s.mu.lastID++
		s.mu.uploads[fmt.Sprint(s.mu.lastID)] = &multipart{key: key, parts: map[string][]byte{}}
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%d</UploadId></InitiateMultipartUploadResult>", s.mu.lastID)
	case upload == nil:
		rejectS3(w, http.StatusNotFound, "NoSuchUpload")
	case r.Method == http.MethodPut:
		upload.parts[fmt.Sprintf("%5s", params.Get("partNumber"))] = body
		w.Header().Set("ETag", `"part"`)
	case r.Method == http.MethodDelete:
		delete(s.mu.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	default:
		var data []byte
		for _, number := range slices.Sorted(maps.Keys(upload.parts)) {
			data = append(data, upload.parts[number]...)
		}
		if s.storeLocked(w, r, key, data) {
			delete(s.mu.uploads, id)
			fmt.Fprintf(w, "<CompleteMultipartUploadResult><Bucket>%s</Bucket></CompleteMultipartUploadResult>", Bucket)
		}
	}
}

// listUploadsLocked returns one upload on each page.
func (s *S3) listUploadsLocked(w io.Writer, prefix, after string) {
	ids := slices.DeleteFunc(slices.Sorted(maps.Keys(s.mu.uploads)), func(id string) bool {
		rest, matches := strings.CutPrefix(s.mu.uploads[id].key, prefix)
		return !matches || (s.mu.byKey && rest != "") || id <= after
	})
	fmt.Fprint(w, "<ListMultipartUploadsResult>")
	if len(ids) > 0 {
		fmt.Fprintf(w, "<Upload><Key>%s</Key><UploadId>%s</UploadId></Upload>", xmlText(s.mu.uploads[ids[0]].key), ids[0])
		fmt.Fprintf(w, "<IsTruncated>%t</IsTruncated><NextUploadIdMarker>%s</NextUploadIdMarker>", len(ids) > 1, ids[0])
	}
	fmt.Fprint(w, "</ListMultipartUploadsResult>")
}

// storeLocked stores an object if the conditions of a request hold.
func (s *S3) storeLocked(w http.ResponseWriter, r *http.Request, key string, data []byte) bool {
	old, exists := s.mu.objects[key]
	mustBeNew, mustMatch := r.Header.Get("If-None-Match") != "", r.Header.Get("If-Match")
	if (mustBeNew && exists) || (mustMatch != "" && mustMatch != etagOf(old)) {
		rejectS3(w, http.StatusPreconditionFailed, "PreconditionFailed")
		return false
	}
	s.mu.objects[key] = data
	s.addVersionLocked(w, key, data)
	return true
}

func (s *S3) listLocked(w io.Writer, prefix string, shallow bool) {
	fmt.Fprint(w, "<ListBucketResult>")
	lastDir := ""
	for _, key := range slices.Sorted(maps.Keys(s.mu.objects)) {
		rest, matches := strings.CutPrefix(key, prefix)
		switch dir, _, isNested := strings.Cut(rest, "/"); {
		case !matches:
			continue
		case !isNested || !shallow:
			fmt.Fprintf(w, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", xmlText(key), len(s.mu.objects[key]))
		case dir != lastDir:
			lastDir = dir
			fmt.Fprintf(w, "<CommonPrefixes><Prefix>%s/</Prefix></CommonPrefixes>", xmlText(prefix+dir))
		}
	}
	fmt.Fprint(w, "</ListBucketResult>")
}

// startsBeyond reports whether a request is for a range that starts at or after the end of an object.
func startsBeyond(r *http.Request, size int) bool {
	var start int
	_, err := fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &start)
	return err == nil && start >= size
}

func rejectS3(w http.ResponseWriter, status int, code string) {
	http.Error(w, "<Error><Code>"+code+"</Code></Error>", status)
}

// etagOf hashes only the ends of an object, to save time.
func etagOf(data []byte) string {
	const end = 4096
	return fmt.Sprintf(`"%x"`, md5.Sum(slices.Concat(data[:min(len(data), end)], data[max(0, len(data)-end):])))
}

func xmlText(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder never fails
	return b.String()
}
