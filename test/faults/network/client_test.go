//go:build external && linux

package network

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

const (
	requestTimeout = 5 * time.Second // a slower request of the load has failed
	caFile         = "access/ca.crt"
)

// setUpAccess creates the client and, with TLS, the certificates and the token.
func (c *cluster) setUpAccess() {
	transport := &http.Transport{MaxIdleConnsPerHost: 8}
	c.client = &http.Client{Transport: transport}
	c.t.Cleanup(transport.CloseIdleConnections)
	if !c.tls {
		c.access = "access: open"
		return
	}
	c.configure()
	var messages strings.Builder
	cmd := rig.CLI{Binary: *nyala, Dir: c.dir}.Command(c.t.Context(), "access", "init", "--config", "nyala.yaml")
	cmd.Stderr = &messages
	section, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("nyala access init: %v: %s", err, &messages)
	}
	c.access, c.token = string(section), regexp.MustCompile(`nyala_\w+`).FindString(messages.String())
	ca, err := os.ReadFile(c.file(caFile))
	rig.Check(c.t, err)
	transport.TLSClientConfig = &tls.Config{RootCAs: x509.NewCertPool()}
	transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(ca)
}

func (c *cluster) url(n id) string {
	if c.tls {
		return fmt.Sprintf("https://%s:%d", c.net.name(n), httpPort)
	}
	return fmt.Sprintf("http://%s:%d", c.net.resolve(hub, n), httpPort)
}

// request sends a POST if there is a body, and otherwise a GET. Any status but 200 is an error.
func (c *cluster) request(n id, path, body string, timeout time.Duration) ([]byte, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
	defer cancel()
	method := http.MethodGet
	if body != "" {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(ctx, method, c.url(n)+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	if c.tls {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	out, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s%s: %s: %.300s", n, path, resp.Status, strings.TrimSpace(string(out)))
	}
	return out, err
}

// status returns a node's status. That of a node that does not respond has the error as its headline.
func (c *cluster) status(n id) (s api.Status) {
	out, err := c.request(n, "/api/v1/status", "", 2*requestTimeout)
	if json.Unmarshal(out, &s) != nil || s.Severity == "" {
		s.Headline, s.Reasons = fmt.Sprint(err), []string{"no status"}
	}
	return s
}

func findings(s api.Status) string { return strings.Join(slices.Concat(s.Reasons, s.Warnings), " | ") }

// row is a row of any table.
type row struct {
	ID  int
	V   int
	Pad string
}

func (r row) String() string { return fmt.Sprintf(`{"id":%d,"v":%d,"pad":%q}`+"\n", r.ID, r.V, r.Pad) }

func rowsPath(table string) string { return "/api/v1/tables/" + table + "/rows" }

// scan returns the version of each key.
func (c *cluster) scan(n id, table string) (map[int]int, error) {
	out, err := c.request(n, rowsPath(table)+"?columns=id,v", "", requestTimeout)
	if err != nil {
		return nil, err
	}
	versions := map[int]int{}
	for line := range strings.Lines(string(out)) {
		var r row
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			return nil, err
		}
		if _, twice := versions[r.ID]; twice {
			c.t.Errorf("WRONG ROWS: %s returns key %d of %s twice", n, r.ID, table)
		}
		versions[r.ID] = r.V
	}
	return versions, nil
}

// get returns the version of a key, or 0 if it has no row.
func (c *cluster) get(n id, table string, key int) (int, error) {
	out, err := c.request(n, "/api/v1/tables/"+table+"/get", fmt.Sprintf(`{"keys":[{"id":%d}],"columns":["v"]}`, key), requestTimeout)
	var got struct{ Rows [1]row }
	if err == nil {
		err = json.Unmarshal(out, &got)
	}
	return got.Rows[0].V, err
}
