package icebergcatalog

// The requests that point a catalog's table at a metadata file.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"nyala/configs"
	"nyala/internal/wait"
)

const (
	replaceTimeout     = 20 * time.Second // of a drop with its registration, and of the repair after a failure
	reregisterAttempts = 3
	responseBytesMax   = 64 << 20 // a table's metadata lists all snapshots
)

type client struct {
	http  *http.Client
	base  string // ends with the catalog's prefix and a slash
	token string
}

func registerInREST(ctx context.Context, to configs.Catalog, commit Commit) error {
	c := &client{base: to.URL + "/v1/", http: &http.Client{
		Transport:     &http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }, // it would forward the secret
	}}
	if err := c.connect(ctx, to); err != nil {
		return err
	}
	return c.register(ctx, strings.Split(to.Namespace, "."), commit)
}

// connect logs in, and finds the prefix of the catalog's routes.
func (c *client) connect(ctx context.Context, to configs.Catalog) (err error) {
	if c.token, err = c.login(ctx, to); err != nil {
		return err
	}
	var config struct{ Defaults, Overrides struct{ Prefix string } }
	route := "config"
	if to.Warehouse != "" {
		route += "?warehouse=" + url.QueryEscape(to.Warehouse)
	}
	if _, err := c.do(ctx, http.MethodGet, route, nil, &config); err != nil {
		return err
	}
	if prefix := strings.Trim(cmp.Or(config.Overrides.Prefix, config.Defaults.Prefix), "/"); prefix != "" {
		c.base += prefix + "/"
	}
	return nil
}

// login returns the bearer token, or "". It reads the files each time, so they can be rotated.
func (c *client) login(ctx context.Context, to configs.Catalog) (string, error) {
	name := cmp.Or(to.TokenFile, to.ClientSecretFile)
	if name == "" {
		return "", nil
	}
	content, err := os.ReadFile(name)
	secret := strings.TrimSpace(string(content))
	if err != nil || to.TokenFile != "" {
		return secret, err
	}
	grant := clientcredentials.Config{
		ClientID: to.ClientID, ClientSecret: secret, TokenURL: cmp.Or(to.TokenURL, c.base+"oauth/tokens"),
		Scopes: strings.Fields(cmp.Or(to.Scope, "catalog")),
	}
	token, err := grant.Token(context.WithValue(ctx, oauth2.HTTPClient, c.http))
	if e, ok := errors.AsType[*oauth2.RetrieveError](err); ok { // its text may echo the secret
		return "", fmt.Errorf("%s answers %d: check client_id, client_secret_file and scope (Polaris needs PRINCIPAL_ROLE:ALL)",
			grant.TokenURL, e.Response.StatusCode)
	} else if err != nil {
		return "", err
	}
	return token.AccessToken, nil
}

func (c *client) register(ctx context.Context, namespace []string, commit Commit) error {
	name, refresh := commit.name(), commit.OnlyIfRegistered
	metadata, err := commit.writeCopy(ctx, nil)
	if err != nil {
		return err
	}
	in := "namespaces/" + url.PathEscape(strings.Join(namespace, "\x1f"))
	t := entry{c, name, in + "/tables/" + url.PathEscape(name), in + "/register"}
	var now struct {
		Metadata string `json:"metadata-location"`
	}
	status, err := c.do(ctx, http.MethodGet, t.route, nil, &now)
	elsewhere := err == nil && path.Dir(pathOf(now.Metadata)) != path.Dir(pathOf(metadata))
	switch {
	case refresh && (elsewhere || status == http.StatusNotFound):
		return nil
	case status == http.StatusNotFound:
		for i := range namespace { // it may exist, and the registration fails if it does not
			_, _ = c.do(ctx, http.MethodPost, "namespaces", map[string]any{"namespace": namespace[:i+1]}, nil)
		}
		_, err = t.point(ctx, metadata, false)
		return err
	case err != nil || pathOf(now.Metadata) == pathOf(metadata):
		return err
	case elsewhere:
		return fmt.Errorf("its table %s is another one, at %.200s: choose another namespace, or unregister that table with DELETE %s "+
			"(DROP TABLE, or a request without this parameter, can delete its files)", name, now.Metadata, c.base+t.route+keepFiles)
	}
	dir, _ := path.Split(metadata) // the catalog may spell it differently
	return t.replace(ctx, dir+path.Base(now.Metadata), metadata)
}

// keepFiles is the query of a drop that leaves the files. Some catalogs delete them by default.
const keepFiles = "?purgeRequested=false"

// entry is a table in the catalog.
type entry struct {
	*client
	name, route, registerRoute string
}

// point registers a metadata file.
func (t entry) point(ctx context.Context, metadata string, overwrite bool) (status int, _ error) {
	request := map[string]any{"name": t.name, "metadata-location": metadata}
	if overwrite {
		request["overwrite"] = true
	}
	return t.do(ctx, http.MethodPost, t.registerRoute, request, nil)
}

// lackOverwrite are the responses of catalogs that do not support overwrite.
var lackOverwrite = []int{
	http.StatusBadRequest, http.StatusNotAcceptable, http.StatusConflict, http.StatusUnprocessableEntity, http.StatusNotImplemented,
}

// replace moves the table from one metadata file to the next, or else leaves it at the old one.
func (t entry) replace(ctx context.Context, old, next string) error {
	status, err := t.point(ctx, next, true)
	if !slices.Contains(lackOverwrite, status) {
		return err
	}
	status, _ = t.point(ctx, old, true)
	if !slices.Contains(lackOverwrite, status) {
		return err // it rejects the new file, not the overwrite
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), replaceTimeout) // a stopping node must not end after the drop
	defer cancel()
	if _, err = t.do(ctx, http.MethodDelete, t.route+keepFiles, nil, nil); err == nil {
		_, err = t.point(ctx, next, false)
	}
	if err != nil {
		return errors.Join(err, t.reregister(context.WithoutCancel(ctx), old))
	}
	return nil
}

// reregister registers a file again, unless the table exists: a request whose response was lost may
// have been applied.
func (t entry) reregister(ctx context.Context, old string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, replaceTimeout)
	defer cancel()
	for range reregisterAttempts {
		var status int
		if status, err = t.point(ctx, old, false); err == nil || status == http.StatusConflict {
			return nil
		}
		wait.Sleep(ctx, time.Second)
	}
	return fmt.Errorf("the catalog may lack the table until the next attempt: %w", err)
}

// do sends a request. body and out may be nil. The status is 0 if there was no response.
func (c *client) do(ctx context.Context, method, route string, body map[string]any, out any) (status int, err error) {
	var text []byte
	if body != nil {
		text, _ = json.Marshal(body) // it has only strings and bools
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+route, bytes.NewReader(text))
	if err != nil {
		return 0, err
	}
	req.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return 0, err
	}
	defer res.Body.Close()
	in := json.NewDecoder(io.LimitReader(res.Body, responseBytesMax))
	if res.StatusCode/100 != 2 {
		var e struct{ Error struct{ Message string } }
		//nyala:allow prose another server's message may quote the token
		if err := in.Decode(&e); err != nil || c.token != "" && strings.Contains(e.Error.Message, c.token) {
			e.Error.Message = "check the url and the credentials"
		}
		return res.StatusCode, fmt.Errorf("%s %s answers %d: %.300s", method, route, res.StatusCode, e.Error.Message)
	}
	if out == nil {
		return res.StatusCode, nil
	}
	if err := in.Decode(out); err != nil {
		return res.StatusCode, fmt.Errorf("%s %s: the response is not that of an Iceberg REST catalog", method, route)
	}
	return res.StatusCode, nil
}
