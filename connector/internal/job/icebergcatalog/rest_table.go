package icebergcatalog

// The requests for one table of a REST catalog.

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"nyala/connector/export/place"
)

// keepFiles is the query of a drop that leaves the files. Some catalogs delete them by default.
const keepFiles = "?purgeRequested=false"

// restTable is the name of a table in a catalog.
type restTable struct {
	*client
	namespace            []string
	name                 string
	route, registerRoute string
}

func newRESTTable(c *client, namespace, name string) restTable {
	levels := strings.Split(namespace, ".")
	in := "namespaces/" + url.PathEscape(strings.Join(levels, "\x1f"))
	return restTable{client: c, namespace: levels, name: name,
		route: in + "/tables/" + url.PathEscape(name), registerRoute: in + "/register"}
}

// loaded is what a catalog has under a table's name.
type loaded struct {
	file     string    // the URI of the table's metadata file, or "" if there is no table
	metadata *metadata // nil if the catalog has not sent it
	isLost   bool      // file is in the export's location, but no longer exists
}

// isElsewhere reports whether there is a table, and it belongs to another location than the commit.
func (l loaded) isElsewhere(c Commit) bool {
	_, hasOurFile := c.nameOf(l.file)
	// The owner can tell the catalog to write its metadata files anywhere.
	hasOurLocation := l.metadata != nil && pathOf(l.metadata.Location) == pathOf(c.Place.URI(""))
	return l.file != "" && !hasOurFile && !hasOurLocation
}

func (t restTable) load(ctx context.Context, c Commit) (loaded, error) {
	var response struct {
		File     string           `json:"metadata-location"`
		Metadata *json.RawMessage `json:"metadata"`
	}
	err := t.do(ctx, http.MethodGet, t.route, nil, &response)
	if failure, ok := errors.AsType[*responseError](err); ok {
		return explainFailedLoad(ctx, c, failure)
	} else if err != nil {
		return loaded{}, err
	}

	if response.File == "" {
		return loaded{}, errors.New("GET " + t.route + ": the response names no metadata file")
	}
	l := loaded{file: response.File}
	if response.Metadata != nil {
		l.metadata, err = parseMetadata(*response.Metadata)
	}
	return l, err
}

// explainFailedLoad returns the failure, unless it means that there is no table, or that the table's file
// is lost. Only the message names that file. The destination has the last word, because the catalog says
// the same about a file that it cannot reach.
func explainFailedLoad(ctx context.Context, c Commit, failure *responseError) (loaded, error) {
	if failure.status != http.StatusNotFound && failure.status != http.StatusInternalServerError {
		return loaded{}, failure
	}

	location := regexp.QuoteMeta(c.Place.URI(""))
	ourFile := regexp.MustCompile(`(?:^|[\s'"(=]|file:(?://)?)` + location + `/((?:catalog|metadata)/[\w.-]+\.metadata\.json)`)
	//nyala:allow prose the protocol has no field for the file, and the destination confirms the result
	match := ourFile.FindStringSubmatch(failure.message)
	if match == nil && failure.status == http.StatusNotFound {
		return loaded{}, nil
	} else if match == nil {
		return loaded{}, failure
	}

	_, err := place.Read(ctx, c.Place, match[1])
	if errors.Is(err, fs.ErrNotExist) {
		return loaded{file: c.Place.URI(match[1]), isLost: true}, nil
	}
	return loaded{}, errors.Join(failure, err)
}

// createNamespace creates all levels of the namespace, and returns the error for the last level.
func (t restTable) createNamespace(ctx context.Context) (err error) {
	for i := range t.namespace {
		err = t.do(ctx, http.MethodPost, "namespaces", object{"namespace": t.namespace[:i+1]}, nil)
	}
	if statusOf(err) == http.StatusConflict { // it exists
		return nil
	}
	return err
}

func (t restTable) register(ctx context.Context, file string, overwrite bool) error {
	request := object{"name": t.name, "metadata-location": file}
	if overwrite {
		request["overwrite"] = true
	}
	return t.do(ctx, http.MethodPost, t.registerRoute, request, nil)
}

// update is a commit in the catalog's protocol. The catalog applies all updates, or none.
func (t restTable) update(ctx context.Context, requirements, updates []object) error {
	return t.do(ctx, http.MethodPost, t.route, object{"requirements": requirements, "updates": updates}, nil)
}

func (t restTable) drop(ctx context.Context) error {
	return t.do(ctx, http.MethodDelete, t.route+keepFiles, nil, nil)
}
