package live

// The address, settings and keys with which an engine reads a table's files, possibly through
// proxies.

import (
	"cmp"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"nyala/connector/catalog"
	"nyala/connector/internal/access"
)

// credentials is a StorageCredential of Iceberg's REST specification.
type credentials struct {
	Prefix string            `json:"prefix"`
	Config map[string]string `json:"config"`
}

// getCredentials renews the keys of a running query.
func (s *Server) getCredentials(r *http.Request) (object, error) {
	t, err := s.findTable(r)
	if err != nil {
		return nil, err
	}
	return object{"storage-credentials": []credentials{credentialsFor(r, bucketOf(s.reader.Node.Catalog().Cluster), t)}}, nil
}

// credentialsFor directs an engine to fetch files from the address at which it reached the catalog.
func credentialsFor(r *http.Request, bucket string, t *catalog.Table) credentials {
	c := credentials{"s3://" + bucket + "/", map[string]string{
		"s3.endpoint": endpointOf(r), "s3.path-style-access": "true", "s3.region": "us-east-1", "client.region": "us-east-1",
	}}
	keys, secured := access.Vend(r.Context(), uint64(t.ID), t.Name)
	if secured {
		c.Prefix += fmt.Sprintf("%d/", t.ID) // DuckDB selects the keys in a join by their prefix
		c.Config["s3.session-token-expires-at-ms"] = strconv.FormatInt(keys.Expires.UnixMilli(), 10)
		c.Config["client.refresh-credentials-endpoint"] = fmt.Sprintf("v1/namespaces/%s/tables/%s/credentials",
			r.PathValue("namespace"), shortName(t))
	} else { // without keys, S3 clients would search for the user's; Trino also needs a session token
		keys = access.S3Keys{ID: "nyala", Secret: "nyala", SessionToken: "nyala"}
	}
	c.Config["s3.access-key-id"], c.Config["s3.secret-access-key"], c.Config["s3.session-token"] = keys.ID, keys.Secret, keys.SessionToken
	return c
}

// endpointOf returns scheme://host/ as the client of a request sees it. A forged header misleads
// only the client that sent it.
func endpointOf(r *http.Request) string {
	u := url.URL{Scheme: "http", Path: "/"} // ClickHouse needs the last slash
	defaultPort := "80"
	if proto := forwarded(r, "proto"); strings.EqualFold(proto, "https") || proto == "" && r.TLS != nil {
		u.Scheme, defaultPort = "https", "443"
	}
	u.Host = cmp.Or(forwarded(r, "host"), r.Host)
	if port := forwarded(r, "port"); u.Port() == "" && port != "" && port != defaultPort {
		u.Host += ":" + port
	}
	if parsed, err := url.Parse(u.String()); err != nil || parsed.Host != u.Host {
		u.Host = r.Host
	}
	return u.String()
}

// forwarded returns a part of the address as reported by the proxy nearest to the client, from the
// Forwarded header (RFC 7239) or else from X-Forwarded-PART.
func forwarded(r *http.Request, part string) string {
	first := func(header string) string {
		value, _, _ := strings.Cut(r.Header.Get(header), ",")
		return strings.TrimSpace(value)
	}
	for pair := range strings.SplitSeq(first("Forwarded"), ";") {
		if name, value, _ := strings.Cut(strings.TrimSpace(pair), "="); strings.EqualFold(name, part) {
			return strings.Trim(value, `"`)
		}
	}
	return first("X-Forwarded-" + part)
}
