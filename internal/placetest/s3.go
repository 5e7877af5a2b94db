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
		objects map[string][]byte
		uploads map[string]*multipart // by id
		lastID  int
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

// Keys returns the keys of all objects and unfinished uploads, sorted.
func (s *S3) Keys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	keys := slices.Collect(maps.Keys(s.mu.objects))
	for _, u := range s.mu.uploads {
		keys = append(keys, u.key)
	}
	slices.Sort(keys)
	return keys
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
	case params.Has("uploads"), params.Has("uploadId"):
		s.serveUploadLocked(w, r, key, body)
	case key == "":
		s.listLocked(w, params.Get("prefix"), params.Get("delimiter") != "")
	case r.Method == http.MethodPut:
		s.storeLocked(w, r, key, body)
	case r.Method == http.MethodDelete:
		delete(s.mu.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case !exists:
		rejectS3(w, http.StatusNotFound, "NoSuchKey")
	default:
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
		fmt.Fprint(w, "<ListMultipartUploadsResult>")
		for id, u := range s.mu.uploads {
			if strings.HasPrefix(u.key, params.Get("prefix")) {
				fmt.Fprintf(w, "<Upload><Key>%s</Key><UploadId>%s</UploadId></Upload>", xmlText(u.key), id)
			}
		}
		fmt.Fprint(w, "</ListMultipartUploadsResult>")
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

// storeLocked stores an object if the conditions of a request hold.
func (s *S3) storeLocked(w http.ResponseWriter, r *http.Request, key string, data []byte) bool {
	old, exists := s.mu.objects[key]
	mustBeNew, mustMatch := r.Header.Get("If-None-Match") != "", r.Header.Get("If-Match")
	if (mustBeNew && exists) || (mustMatch != "" && mustMatch != etagOf(old)) {
		rejectS3(w, http.StatusPreconditionFailed, "PreconditionFailed")
		return false
	}
	s.mu.objects[key] = data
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
