package relay

// One request to one node, and the errors in its response.

import (
	"cmp"
	"context"
	"encoding/json"
	"encoding/xml"
	"io"
	"net/http"

	"nyala/connector/api"
	"nyala/connector/internal/gateway/sqlstate"
)

const messageBytesMax = 64 << 10

// request is a read, which may be sent any number of times.
type request struct {
	method string
	path   string // escaped, with the query
	host   string // the Host header; "" means the node's address
	header http.Header
}

func (r request) setToken(token string) {
	r.header.Del("Authorization")
	if token != "" {
		r.header.Set("Authorization", "Bearer "+token)
	}
}

// send follows no redirect.
func send(ctx context.Context, node *api.Client, r request) (*http.Response, error) {
	out, err := http.NewRequestWithContext(ctx, r.method, node.URL("", nil)+r.path, nil)
	if err != nil {
		return nil, err
	}
	out.Host = r.host
	if r.header != nil {
		out.Header = r.header.Clone()
	}
	return node.HTTP.Transport.RoundTrip(out)
}

// messageOf closes a response, and returns its error message.
func messageOf(res *http.Response) string {
	defer res.Body.Close()
	body, _ := io.ReadAll(io.LimitReader(res.Body, messageBytesMax)) // the status is enough
	return cmp.Or(messageIn(body), res.Status)
}

// messageIn returns the message in an error of the API, of the Iceberg catalog or of S3, or "".
func messageIn(body []byte) string {
	var ofJSON struct{ Error struct{ Message string } }
	if json.Unmarshal(body, &ofJSON) == nil {
		return ofJSON.Error.Message
	}
	var ofS3 struct{ Message string }
	if xml.Unmarshal(body, &ofS3) == nil {
		return ofS3.Message
	}
	return ""
}

// rejection returns the error for a status that another node would repeat.
func rejection(status int, message string) error {
	code := sqlstate.InvalidParameterValue
	switch status {
	case http.StatusUnauthorized:
		code = sqlstate.InvalidPassword
	case http.StatusForbidden:
		code = sqlstate.InsufficientPrivilege
	case http.StatusNotFound:
		code = sqlstate.UndefinedTable
	}
	return &sqlstate.Error{Code: code, Message: message}
}
