package icebergcatalog

// The HTTP client of a REST catalog, and its login.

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
	"strings"

	"golang.org/x/oauth2"
	"golang.org/x/oauth2/clientcredentials"

	"nyala/configs"
)

const responseBytesMax = 64 << 20 // a table's metadata lists all snapshots

type client struct {
	http  *http.Client
	base  string // ends with the catalog's prefix and a slash
	token string
}

// object is a JSON object in a request.
type object = map[string]any

// responseError is a response whose status is not a success.
type responseError struct {
	request string
	status  int
	message string
}

func (e *responseError) Error() string {
	return fmt.Sprintf("%s answers %d: %.300s", e.request, e.status, e.message)
}

// statusOf returns the status of the response that an error reports, or 0 if there was no response.
func statusOf(err error) int {
	if e, ok := errors.AsType[*responseError](err); ok {
		return e.status
	}
	return 0
}

func newClient(to configs.Catalog) *client {
	return &client{base: to.URL + "/v1/", http: newHTTPClient(nil)}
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
	if err := c.do(ctx, http.MethodGet, route, nil, &config); err != nil {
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

// do sends a request. body and out may be nil.
func (c *client) do(ctx context.Context, method, route string, body object, out any) (err error) {
	var text []byte
	if body != nil {
		if text, err = json.Marshal(body); err != nil {
			return err
		}
	}
	req, err := http.NewRequestWithContext(ctx, method, c.base+route, bytes.NewReader(text))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}

	res, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()

	in := json.NewDecoder(io.LimitReader(res.Body, responseBytesMax))
	if res.StatusCode/100 != 2 {
		var e struct{ Error struct{ Message string } }
		//nyala:allow prose another server's message may quote the token
		if err := in.Decode(&e); err != nil || (c.token != "" && strings.Contains(e.Error.Message, c.token)) {
			e.Error.Message = "check the url and the credentials"
		}
		oneLine := strings.Join(strings.FieldsFunc(e.Error.Message, func(r rune) bool { return r == '\n' }), " ")
		return &responseError{method + " " + route, res.StatusCode, oneLine}
	}
	if out == nil {
		return nil
	}
	if in.Decode(out) != nil {
		return fmt.Errorf("%s %s: the response is not that of an Iceberg REST catalog", method, route)
	}
	return nil
}
