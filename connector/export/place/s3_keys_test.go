package place

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// Each case has a bucket and a metadata service on loopback, and is isolated from the process's
// environment.
func TestCredentialSourcePrecedence(t *testing.T) {
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	for _, name := range []string{"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
		"AWS_CONTAINER_CREDENTIALS_FULL_URI"} {
		t.Setenv(name, "") // minio-go reads these directly
	}
	var asked atomic.Int32
	instance := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/role") {
			fmt.Fprint(w, "role")
			return
		}
		fmt.Fprintf(w,
			`{"Code":"Success","AccessKeyId":"instance%d","SecretAccessKey":"s","Token":"t","Expiration":"2100-01-01T00:00:00Z"}`,
			asked.Add(1))
	}))
	defer instance.Close()
	var signed atomic.Value
	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signed.Store(r.Header.Get("Authorization"))
		if strings.Contains(r.Header.Get("Authorization"), "=instance1/") {
			http.Error(w, "<Error><Code>ExpiredToken</Code></Error>", http.StatusBadRequest)
		}
	}))
	defer bucket.Close()

	type env = map[string]string
	both := env{"AWS_ACCESS_KEY_ID": "variable", "AWS_SECRET_ACCESS_KEY": "hush"}
	for _, c := range []struct {
		env        env
		file, want string
	}{
		{nil, "", "no S3 credentials found"},
		{both, "", "Credential=variable/"},
		{env{"AWS_ACCESS_KEY_ID": "variable"}, "", "secret key is missing"},
		{both, "\ufeff[default]\r\naws_access_key_id = file\r\naws_secret_access_key = hush\r\n", "Credential=file/"},
		{env{"AWS_PROFILE": "p"}, "[p]\naws_access_key_id=p\naws_secret_access_key=hush", "Credential=p/"},
		{both, "Access key ID,Secret access key\nid,hush\n", "want a section [default]"},
		{both, "hush\n", "want a section [default]"},
		{env{"AWS_EC2_METADATA_DISABLED": "false"}, "", "Credential=instance2/"}, // the first credentials have expired
	} {
		if asked.Load() > 0 {
			t.Fatal("the metadata service was queried although it is disabled")
		}
		all := env{"AWS_EC2_METADATA_DISABLED": "true", "AWS_EC2_METADATA_SERVICE_ENDPOINT": instance.URL, "AWS_ENDPOINT_URL": bucket.URL,
			"AWS_REGION": "r"}
		maps.Copy(all, c.env)
		o := Options{Env: func(name string) (string, bool) { return all[name], all[name] != "" }}
		if c.file != "" {
			o.S3.CredentialsFile = filepath.Join(t.TempDir(), "keys")
			if err := os.WriteFile(o.S3.CredentialsFile, []byte(c.file), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		p, err := Open("s3://lake/events", o)
		if err != nil {
			t.Fatal(err)
		}
		signed.Store("")
		got := fmt.Sprint(p.Put(t.Context(), "a", []byte("a")), signed.Load())
		p.Close()
		if !strings.Contains(got, c.want) || strings.Contains(got, "hush") {
			t.Errorf("%v, file %q: got %s, want %q and no secret", c.env, c.file, got, c.want)
		}
	}
}
