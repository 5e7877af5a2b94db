package registry

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"nyala/ingest/decode"
)

func clientOf(t *testing.T, o Options) *Client {
	c, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func serve(t *testing.T, h http.HandlerFunc) *Client {
	s := httptest.NewServer(h)
	t.Cleanup(s.Close)
	return clientOf(t, Options{URL: s.URL + "/api"})
}

func TestOnlyRegistryErrorCodeMeansUnknownSchema(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, want string // an empty want means that the schema is unknown
	}{
		{404, `{"error_code":40403}`, ""},
		{404, `{"error_code":404}`, "check that kafka.schema_registry.url"},
		{404, `<html>`, "answers 404"},
		{500, `{"error_code":40403}`, "answers 500"},
		{403, `{"error_code":40301}`, "check username and password"},
		{302, ``, "answers 302"},
		{200, `{}`, "has no schema"},
		{200, `<html>`, "invalid character"},
		{200, strings.Repeat(" ", schemaBytesMax+1), "exceeds 8 MiB"},
	} {
		client := serve(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Location", "/login")
			http.Error(w, c.body, c.status)
		})
		_, err := client.Fetch(t.Context(), decode.SchemaID{Number: 1})
		if err == nil || errors.Is(err, decode.ErrUnknownSchema) != (c.want == "") || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%d %.30s: got %v, want %q", c.status, c.body, err, c.want)
		}
	}
}

func TestReferencesAndNames(t *testing.T) {
	const a, b = `{"name":"a","subject":"x/a","version":1}`, `{"name":"b","subject":"b","version":2}`
	var requests atomic.Int32
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		switch strings.TrimPrefix(r.RequestURI, "/api") {
		case "/schemas/guids/01000000-0000-0000-0000-000000000000", "/subjects/t-value/versions/latest":
			fmt.Fprintf(w, `{"schema":"top","schemaType":"PROTOBUF","references":[%s,%s]}`, a, b)
		case "/subjects/x%2Fa/versions/1?deleted=true":
			fmt.Fprintf(w, `{"schema":"A","references":[%s]}`, b)
		case "/subjects/b/versions/2?deleted=true":
			fmt.Fprintf(w, `{"schema":"B","references":[%s]}`, a) // a cycle must end
		case "/schemas/ids/2":
			fmt.Fprint(w, `{"schema":"top","references":[{"name":"c","subject":"gone","version":1}]}`)
		default:
			http.Error(w, `{"error_code":40401}`, http.StatusNotFound)
		}
	})
	check := func(s *decode.WriterSchema, err error) {
		if err != nil || s.Type != decode.Protobuf || len(s.References) != 2 || s.References[0].Text != "B" || s.References[1].Name != "a" {
			t.Errorf("got %+v, %v", s, err)
		}
	}
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() { check(c.Fetch(t.Context(), decode.SchemaID{GUID: [16]byte{1}})) })
	}
	all.Wait()
	if requests.Load() != 3 {
		t.Errorf("got %d requests for three schemas", requests.Load())
	}
	check(c.Newest(t.Context(), "t-value"))
	if _, err := c.Newest(t.Context(), "other"); !errors.Is(err, decode.ErrUnknownSchema) {
		t.Errorf("an unknown subject: got %v", err)
	}
	if _, err := c.Fetch(t.Context(), decode.SchemaID{Number: 2}); !strings.Contains(fmt.Sprint(err), `subject "gone"`) ||
		errors.Is(err, decode.ErrUnknownSchema) {
		t.Errorf("a missing reference: got %v", err)
	}
}

func TestLoginAndTLS(t *testing.T) {
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if user, password, _ := r.BasicAuth(); user != "u" || password != "right" {
			http.Error(w, password, http.StatusUnauthorized)
			return
		}
		fmt.Fprint(w, `{"schema":"s"}`)
	}))
	defer s.Close()
	trusted := &tls.Config{RootCAs: x509.NewCertPool()}
	trusted.RootCAs.AddCert(s.Certificate())
	for want, o := range map[string]Options{
		"<nil>":   {Password: "right", TLS: trusted},
		"401":     {Password: "hunter2", TLS: trusted},
		"ca_file": {Password: "right", TLS: &tls.Config{RootCAs: x509.NewCertPool()}},
	} {
		o.URL, o.Username = s.URL, "u"
		_, err := clientOf(t, o).Fetch(t.Context(), decode.SchemaID{Number: 1})
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, o.Password) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	for size, want := range map[int]int{1: cachedMax, 1 << 20: cachedBytesMax >> 20} {
		c, s := serve(t, http.NotFound), &decode.WriterSchema{Text: strings.Repeat("x", size)}
		for id := range int32(2 * cachedMax) {
			c.keep(decode.SchemaID{Number: id}, s)
		}
		if len(c.mu.cache) != want {
			t.Errorf("got %d schemas of %d bytes, want %d", len(c.mu.cache), size, want)
		}
	}
}
