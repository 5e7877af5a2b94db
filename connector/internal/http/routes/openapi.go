package routes

// Serves the OpenAPI document, and holds requests to it.

import (
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"

	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/connect"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/internal/http/params"
	"nyala/connector/web"
)

const introduction = `Every node serves this API for the entire cluster. Without an access section, no route needs a token.

A response of the type application/x-ndjson has the elements of its array one per line. If it fails after its first byte, the node aborts
the connection, or the last line has an error. Later releases may add fields to responses.

Two interfaces have their own specifications: the Iceberg REST catalog below /iceberg/v1
(https://iceberg.apache.org/rest-catalog-spec/), and its files below /nyala-*, which are read as from Amazon S3.`

var rights = map[access.Need]string{
	access.User: "any", access.Monitor: "monitor", access.Read: "read:{table}", access.Write: "write:{table}",
	access.ReadOrWrite: "read:{table} or write:{table}", access.Admin: "admin", access.Progress: "admin",
}

// serveDocument builds the document on the first request. It depends only on the build, so it is public.
func (s *Routes) serveDocument() feature.Handler {
	document := sync.OnceValue(func() any {
		var all []openapi.Route
		for _, e := range s.Table {
			if e.Operation.ID != "" && !e.Alias {
				all = append(all, entry(e).describe())
			}
		}
		return openapi.Document(s.Cluster.Version, introduction, access.CookieName, all)
	})
	return feature.AtMost(historiesMax, "requests for the document", func(w http.ResponseWriter, _ *http.Request) error {
		return web.WriteCompactJSON(w, document())
	})
}

func (e entry) describe() openapi.Route {
	out := openapi.Route{Operation: e.Operation, Pattern: e.Pattern, Tag: "node", Right: rights[e.Need], Error: api.Error{}}
	if _, rest, ok := strings.Cut(e.Pattern, " /api/v1/"); ok {
		out.Tag, _, _ = strings.Cut(rest, "/")
	} else if e.isConnect() {
		out.Tag, out.Error = "connect", connect.Error{}
	}
	return out
}

func (e entry) isConnect() bool { return strings.Contains(e.Pattern, " "+connect.Path) }

func isConnect(r *http.Request) bool { return strings.HasPrefix(r.URL.Path+"/", connect.Path+"/") }

// withParameters rejects a query that violates the route's description, so handlers need not.
func (e entry) withParameters() feature.Handler {
	o := e.Operation
	if o.ID == "" {
		return e.Serve
	}
	var names []string
	for _, p := range o.Query {
		names = append(names, p.Name)
	}
	lenient := o.Lenient || e.Need <= access.Public || e.isConnect() // probes, browsers and Kafka Connect's clients add their own
	return func(w http.ResponseWriter, r *http.Request) (err error) {
		var values url.Values
		if lenient {
			values = r.URL.Query()
		} else if values, err = web.Parameters(r, names...); err != nil {
			return err
		}
		if values.Has(openapi.DryRun.Name) && e.changes() && !slices.Contains(names, openapi.DryRun.Name) {
			return web.Errorf(http.StatusBadRequest, "unknown_parameter", "%s has no dry run: nothing was changed", r.URL.Path)
		}
		if err := params.Check(values, o.Query); err != nil {
			return web.BadRequest("%v", err)
		}
		return e.Serve(w, r)
	}
}
