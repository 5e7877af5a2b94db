package catalogtest

// The routes of the catalog, and its tables.

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"

	"nyala/store/vfs"
)

// Catalog is an http.Handler. Set its fields before the first request.
type Catalog struct {
	FS         vfs.FS // has the files of the tables
	Overwrites bool   // whether a registration may replace a table; the real catalog ignores that request
	Prefix     string // of all routes except config

	mu struct {
		sync.Mutex
		namespaces map[string]bool
		files      map[string]string // the URI of each table's metadata, by its namespace and name
	}
}

// failure is a response with an error.
type failure struct {
	status  int
	message string
}

func fail(status int, format string, args ...any) *failure {
	return &failure{status, fmt.Sprintf(format, args...)}
}

type request struct {
	Namespace    []string
	Name         string
	File         string `json:"metadata-location"`
	Overwrite    bool
	Requirements []requirement
	Updates      []update
}

func (c *Catalog) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var in request
	malformed := json.NewDecoder(r.Body).Decode(&in)

	var response any
	var failed *failure
	if r.Method == http.MethodPost && malformed != nil {
		failed = fail(http.StatusBadRequest, "Malformed request")
	} else {
		response, failed = c.route(r, in)
	}

	if failed != nil {
		w.WriteHeader(failed.status)
		response = map[string]any{"error": map[string]any{"message": failed.message, "code": failed.status}}
	}
	_ = json.NewEncoder(w).Encode(response) // the client may have left
}

func (c *Catalog) route(r *http.Request, in request) (any, *failure) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.files == nil {
		c.mu.namespaces = map[string]bool{}
		c.mu.files = map[string]string{}
	}

	if r.URL.Path == "/v1/config" {
		return map[string]any{"overrides": map[string]string{"prefix": c.Prefix}}, nil
	}
	route, isKnown := strings.CutPrefix(r.URL.Path, path.Join("/v1", c.Prefix, "namespaces"))
	namespace, rest, _ := strings.Cut(strings.TrimPrefix(route, "/"), "/")
	name, isTable := strings.CutPrefix(rest, "tables/")
	switch {
	case isKnown && route == "":
		return nil, c.createNamespace(strings.Join(in.Namespace, "\x1f"))
	case isKnown && rest == "register":
		return nil, c.register(namespace, in)
	case !isKnown || !isTable:
		return nil, fail(http.StatusBadRequest, "No route for request: %s %s", r.Method, r.URL.Path)
	}
	return c.serveTable(r, namespace+"."+name, in)
}

func (c *Catalog) createNamespace(name string) *failure {
	if strings.Contains(name, "-") {
		return fail(http.StatusInternalServerError, "Failed to create namespace %s in Hive Metastore", name)
	} else if c.mu.namespaces[name] {
		return fail(http.StatusConflict, "Namespace already exists: %s", name)
	}
	c.mu.namespaces[name] = true
	return nil
}

func (c *Catalog) register(namespace string, in request) *failure {
	name := namespace + "." + in.Name
	if c.mu.files[name] != "" && !(c.Overwrites && in.Overwrite) {
		return fail(http.StatusConflict, "Table already exists: %s", name)
	}
	if _, failed := c.read(in.File); failed != nil {
		return failed
	}
	if !c.mu.namespaces[namespace] {
		_ = c.FS.Remove(localName(in.File)) // the real catalog only logs a failure
		return fail(http.StatusBadRequest, "Invalid Hive object for %s", name)
	}
	c.mu.files[name] = in.File
	return nil
}

func (c *Catalog) serveTable(r *http.Request, name string, in request) (any, *failure) {
	file := c.mu.files[name]
	if file == "" {
		return nil, fail(http.StatusNotFound, "Table does not exist: %s", name)
	}
	if r.Method == http.MethodDelete {
		delete(c.mu.files, name)
		if r.URL.Query().Get("purgeRequested") != "false" { // as Lakekeeper does
			_ = c.FS.Remove(localName(file))
		}
		return nil, nil
	}

	t, failed := c.read(file)
	if failed == nil && r.Method == http.MethodPost {
		failed = t.commit(file, in.Requirements, in.Updates)
		if failed == nil {
			failed = c.write(name, t)
		}
	}
	return map[string]any{"metadata-location": c.mu.files[name], "metadata": t}, failed
}

func localName(uri string) string { return path.Clean(strings.TrimPrefix(uri, "file:")) }

func (c *Catalog) read(uri string) (*Table, *failure) {
	text, err := vfs.ReadFile(c.FS, localName(uri))
	if err != nil {
		return nil, fail(http.StatusInternalServerError, "Failed to open input stream for file: %s", uri)
	}
	t := &Table{}
	if err := json.Unmarshal(text, t); err != nil {
		return nil, fail(http.StatusInternalServerError, "Failed to read file: %s", uri)
	}
	return t, nil
}

// write stores the next metadata file of a table, and switches to it.
func (c *Catalog) write(name string, t *Table) *failure {
	number, _, _ := strings.Cut(path.Base(c.mu.files[name]), "-")
	version, err := strconv.Atoi(number)
	if err != nil {
		version = -1
	}
	var id [16]byte
	rand.Read(id[:])
	dir := localName(cmp.Or(t.Properties["write.metadata.path"], t.Location+"/metadata"))
	uri := fmt.Sprintf("file:%s/%05d-%x-%x-%x-%x-%x.metadata.json", dir, version+1, id[:4], id[4:6], id[6:8], id[8:10], id[10:])

	// The log of earlier files is limited, and the owner may have asked to delete those that leave it.
	kept, err := strconv.Atoi(t.Properties["write.metadata.previous-versions-max"])
	if err != nil {
		kept = 100
	}
	expired := t.MetadataLog[:max(0, len(t.MetadataLog)-kept)]
	t.MetadataLog = t.MetadataLog[len(expired):]

	text, _ := json.Marshal(t) // it was read from JSON
	checksum := dir + "/." + path.Base(uri) + ".crc"
	if errors.Join(vfs.MakeDir(c.FS, dir), vfs.ReplaceFile(c.FS, localName(uri), text), vfs.ReplaceFile(c.FS, checksum, nil)) != nil {
		return fail(http.StatusInternalServerError, "Failed to create file: %s", uri)
	}
	c.mu.files[name] = uri

	for _, entry := range expired {
		if t.Properties["write.metadata.delete-after-commit.enabled"] == "true" {
			_ = c.FS.Remove(localName(entry.File)) // it may be gone
		}
	}
	return nil
}
