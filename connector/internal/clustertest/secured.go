package clustertest

// Requests to a cluster that requires TLS and tokens.

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"nyala/configs"
	"nyala/connector/internal/access"
	"nyala/connector/internal/access/accessfiles"
)

// Response is an HTTP response with its body read.
type Response struct {
	*http.Response
	Text string
	t    *testing.T
}

// Want checks the response's status, and a part of its body.
func (r Response) Want(status int, part string) Response {
	r.t.Helper()
	if r.StatusCode != status || !strings.Contains(r.Text, part) {
		r.t.Errorf("%s %s: got %d, want %d with %q: %.300q", r.Request.Method, r.Request.URL.Path, r.StatusCode, status, part, r.Text)
	}
	return r
}

// RequestAs sends "METHOD /path [BODY]" to n1 with TLS. Each change may edit the request first.
func (c *Cluster) RequestAs(token, line string, changes ...func(*http.Request)) Response {
	c.T.Helper()
	parts := append(strings.SplitN(line, " ", 3), "")
	req, err := http.NewRequestWithContext(c.T.Context(), parts[0], "https://n1:7481"+parts[1], strings.NewReader(parts[2]))
	c.Must(err)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	for _, change := range changes {
		change(req)
	}
	res, err := c.AsAdmin("n1", false).HTTP.Transport.RoundTrip(req)
	c.Must(err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	c.Must(err)
	return Response{res, string(text), c.T}
}

// StartSecured starts nodes with the table events and 100 rows. adjust may change the access section.
func StartSecured(t *testing.T, nodes int, adjust ...func(*configs.Access)) *Cluster {
	c := New(t, nodes, 1, 1)
	c.Secure(Enforced)
	for _, f := range adjust {
		f(c.Security.Access)
	}
	c.StartAll()
	t.Cleanup(c.StopAll)
	c.Produce(0, 100)
	c.Await("n1", 100)
	c.AwaitHealthy("n1")
	time.Sleep(2 * time.Second) // live snapshots are of full seconds
	return c
}

// NewToken adds a token to the file of all nodes, and returns its secret.
func (c *Cluster) NewToken(name string, expires time.Time, rights ...string) string {
	token, err := accessfiles.CreateToken(c.Security.Path("tokens.yaml"), configs.Token{Name: name, Rights: rights, Expires: expires})
	c.Must(err)
	return token
}

// WantNote waits for a note in the status, or for no note at all if part is empty.
func (c *Cluster) WantNote(part string) {
	c.T.Helper()
	time.Sleep(2 * access.ReloadInterval)
	notes := slices.DeleteFunc(c.AwaitHealthy("n1").Warnings, func(note string) bool { return strings.HasPrefix(note, "one lost node") })
	if got := strings.Join(notes, "\n"); !strings.Contains(got, part) || part == "" && got != "" {
		c.T.Errorf("got the notes %q, want %q", got, cmp.Or(part, "none"))
	}
}

// LoadedTable is a table as an engine has loaded it.
type LoadedTable struct {
	Location    string                    `json:"metadata-location"`
	Credentials []struct{ Prefix string } `json:"storage-credentials"`
	Config      map[string]string
}

// LoadTableAs loads a live table with a token, as an engine does.
func (c *Cluster) LoadTableAs(token, table string) (v LoadedTable) {
	c.Must(json.Unmarshal([]byte(c.RequestAs(token, "GET /iceberg/v1/namespaces/"+table).Want(200, "").Text), &v))
	return v
}

// GetObject returns the request for a file of a live table.
func GetObject(uri string) string { return "GET " + strings.TrimPrefix(uri, "s3:/") }

// CallConnect sends a request to the Connect interface of a secured cluster. test/interop/kafkaconnect
// checks the shapes.
func (c *Cluster) CallConnect(line string) Response {
	c.T.Helper()
	return c.RequestAs(c.Security.Admin, strings.Replace(line, " ", " /connect", 1))
}

// Sign signs a request for a file with the keys from the catalog.
func (v LoadedTable) Sign(r *http.Request) {
	r.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	*r = *signer.SignV4(*r, v.Config["s3.access-key-id"], v.Config["s3.secret-access-key"], v.Config["s3.session-token"], "us-east-1")
}
