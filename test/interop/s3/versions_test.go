//go:build external

package s3

// What the real servers report about versioning.

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"testing"

	"github.com/minio/minio-go/v7"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/test/internal/rig"
	"nyala/test/internal/s3server"
)

// testVersioning takes a bucket through each state of versioning. The credentials of release 0.6.0 may not
// read that state, and a sweep must find the versions nevertheless.
func (l *lake) testVersioning(t *testing.T) {
	server := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: l.address})
	restricted := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Has("versioning") {
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
		} else {
			server.ServeHTTP(w, r)
		}
	}))
	defer restricted.Close()
	keys := map[string]string{"AWS_ACCESS_KEY_ID": accessKey, "AWS_SECRET_ACCESS_KEY": secretKey}
	through := func(endpoint string) place.Options {
		return place.Options{
			S3: configs.S3{Endpoint: endpoint, Region: "us-east-1"}, Erases: true,
			Env: func(name string) (string, bool) { value, ok := keys[name]; return value, ok },
		}
	}
	open := func() place.Place { // one that has seen no response yet
		p := rig.Must(place.Open("s3://lake/versions", through(restricted.URL)))
		t.Cleanup(p.Close)
		return p
	}

	for _, status := range []string{"", minio.Enabled, minio.Suspended} {
		if status != "" {
			rig.Check(t, l.SetBucketVersioning(t.Context(), s3server.Bucket, minio.BucketVersioningConfiguration{Status: status}))
		}
		rig.Check(t, open().Put(t.Context(), "file", []byte("written while "+status)))
		isOld := func(e place.Entry) bool { return e.Old }
		if entries := rig.Must(place.Walk(t.Context(), open(), "", 0)); slices.ContainsFunc(entries, isOld) != (status != "") {
			t.Errorf("with the status %q: got the entries %+v", status, entries)
		}
		found, err := place.Probe(t.Context(), "s3://lake/versions", through("http://"+l.address), place.Guarantees{Exclusive: true})
		if want := (place.Findings{Versioned: status != ""}); err != nil || found != want {
			t.Errorf("with the status %q: got %+v, %v, want %+v", status, found, err, want)
		}
	}

	rig.Check(t, open().Sweep(t.Context(), "", func(string) bool { return true }))
	all := minio.ListObjectsOptions{Prefix: "versions/", Recursive: true, WithVersions: true}
	for v := range l.ListObjectsIter(t.Context(), "lake", all) {
		if v.Err != nil || v.Size > 0 {
			t.Errorf("the sweep has left version %s of %s: %v", v.VersionID, v.Key, v.Err)
		}
	}
}
