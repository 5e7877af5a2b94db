package place

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"nyala/configs"
)

func TestProbesFindUnreadableObjects(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch name := path.Base(r.URL.Path); name {
		case "bucket":
			fmt.Fprint(w, `<ListBucketResult><Contents><Key>d/warm</Key><Size>3</Size></Contents>
				<Contents><Key>d/cold</Key><Size>3</Size><StorageClass>GLACIER</StorageClass></Contents></ListBucketResult>`)
		case "cold":
			http.Error(w, "<Error><Code>InvalidObjectState</Code></Error>", http.StatusForbidden)
		default:
			w.Header().Set("Last-Modified", "Sat, 01 Jan 2000 00:00:00 GMT")
			w.Header().Set("X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id", "key of "+name)
			fmt.Fprint(w, "x")
		}
	}))
	defer server.Close()
	env := func(name string) (string, bool) {
		value, ok := map[string]string{"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"}[name]
		return value, ok
	}
	p, err := Open("s3://bucket", Options{S3: configs.S3{Endpoint: server.URL, Region: "us-east-1"}, Env: env})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	if got, err := Sizes(t.Context(), p, "d"); err != nil || !maps.Equal(got, map[string]int64{"warm": 3}) {
		t.Errorf("got the sizes %v, %v", got, err)
	}
	if got, err := Encryption(t.Context(), p, "d/warm"); err != nil || !strings.Contains(got, "key of warm") {
		t.Errorf("got the encryption %q, %v", got, err)
	}
	if _, err := Encryption(t.Context(), p, "d/cold"); !NeedsRestore(err) {
		t.Error("a cold object was read")
	}
}
