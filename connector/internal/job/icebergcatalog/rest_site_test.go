package icebergcatalog

// An export without rows, and a catalog whose requests a test can intercept.

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/internal/job/icebergcatalog/catalogtest"
	"nyala/store/vfs"
)

var realCatalog = flag.String("rest", "", "the URL of a REST catalog on this machine, which replaces the mock")

// restSite is an export and its catalog.
type restSite struct {
	*testing.T
	disk    vfs.FS
	place   place.Place
	catalog http.Handler
	to      configs.Catalog

	export  catalogtest.Table // the newest commit; a test changes it, and then calls commit
	newest  Commit
	clock   time.Time // of the last snapshot
	mayDrop bool      // otherwise a drop fails the test

	// intercept, unless nil, gets each request of a registration. It may pass the request to catalog.
	intercept atomic.Pointer[func(http.ResponseWriter, *restRequest)]
}

type restRequest struct {
	*http.Request
	kind string // load, register, overwrite, commit, drop or other
	body string
}

// eachRESTCatalog runs a test with a mock that can overwrite and one that cannot, or with the real catalog.
func eachRESTCatalog(t *testing.T, test func(*restSite)) {
	t.Run("commits", func(t *testing.T) { test(newRESTSite(t, false)) })
	if *realCatalog == "" {
		t.Run("overwrites", func(t *testing.T) { test(newRESTSite(t, true)) })
	}
}

func newRESTSite(t *testing.T, overwrites bool) *restSite {
	s := &restSite{T: t, disk: vfs.NewMem(), clock: time.Now().Add(-time.Hour)}
	root := "/lake/events"
	s.catalog = &catalogtest.Catalog{FS: s.disk, Overwrites: overwrites}
	if *realCatalog != "" && !overwrites {
		target, err := url.Parse(*realCatalog)
		s.check(err)
		s.disk, root, s.catalog = vfs.OS(), t.TempDir(), httputil.NewSingleHostReverseProxy(target)
	}

	server := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(server.Close)
	s.to = configs.Catalog{URL: server.URL, Namespace: "n" + strings.ToLower(rand.Text())}

	var err error
	s.place, err = place.Open(root, place.Options{FS: s.disk})
	s.check(err)
	s.begin()
	return s
}

func (s *restSite) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *restSite) serve(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	r.Body = io.NopCloser(bytes.NewReader(body))
	request := &restRequest{Request: r, kind: "other", body: string(body)}
	switch {
	case strings.Contains(request.body, `"overwrite":true`):
		request.kind = "overwrite"
	case strings.HasSuffix(r.URL.Path, "/register"):
		request.kind = "register"
	case strings.Contains(r.URL.Path, "/tables/"):
		request.kind = map[string]string{http.MethodGet: "load", http.MethodPost: "commit", http.MethodDelete: "drop"}[r.Method]
	}

	if request.kind == "drop" && !s.mayDrop {
		s.Error("the table is dropped")
	}
	if strings.Contains(request.body, "/metadata/v") {
		s.Errorf("the catalog gets a commit itself: %s", body)
	}
	if intercept := s.intercept.Load(); intercept != nil {
		(*intercept)(w, request)
	} else {
		s.catalog.ServeHTTP(w, r)
	}
}

// reject answers the requests that a test selects with an error, until the next call of reject or before.
func (s *restSite) reject(status int, message string, selects func(*restRequest) bool) {
	s.intercept.Store(new(func(w http.ResponseWriter, r *restRequest) {
		if selects(r) {
			w.WriteHeader(status)
			fmt.Fprintf(w, `{"error":{"message":%q}}`, message)
		} else {
			s.catalog.ServeHTTP(w, r.Request)
		}
	}))
}

func ofKind(kinds ...string) func(*restRequest) bool {
	return func(r *restRequest) bool { return slices.Contains(kinds, r.kind) }
}

// before calls meanwhile once, before the catalog gets the next request of a kind.
func (s *restSite) before(kind string, meanwhile func()) {
	s.intercept.Store(new(func(w http.ResponseWriter, r *restRequest) {
		if r.kind == kind {
			s.intercept.Store(nil)
			meanwhile()
		}
		s.catalog.ServeHTTP(w, r.Request)
	}))
}

// begin starts an export with a new UUID. Its next commit is the first.
func (s *restSite) begin() {
	s.newest = Commit{Table: "events", Place: s.place}
	s.export = catalogtest.Table{
		Format: 2, UUID: iceberg.UUID(rand.Text()), Location: "file://" + s.place.URI(""), LastPartition: 1000,
		Specs:      []catalogtest.Spec{{Fields: []catalogtest.SpecField{}}},
		SortOrders: []map[string]any{{"order-id": 0, "fields": []any{}}},
		Properties: map[string]string{"gc.enabled": "false", "nyala.table": "c/1"},
	}
	s.newColumns()
}

// newColumns gives all columns new ids, and expires all snapshots, as a rebuild does.
func (s *restSite) newColumns() {
	first := s.export.LastColumn + 1
	s.setSchema(catalogtest.Schema{Type: "struct", Key: []int{first, first + 1}, Fields: []catalogtest.Field{
		{ID: first, Name: "id", Type: "long", Required: true},
		{ID: first + 1, Name: "at", Type: "timestamptz", Required: true},
		{ID: first + 2, Name: "price", Type: "decimal(9, 2)"},
	}})
	s.export.Snapshots = nil
	s.partition(0)
}

// setSchema skips some ids, as a table does that has changed several times between two exports.
func (s *restSite) setSchema(next catalogtest.Schema) {
	next.ID = s.export.Schema + 3
	s.export.Schemas = append(s.export.Schemas, next)
	s.export.Schema = next.ID
	s.export.LastColumn = max(s.export.LastColumn, next.Fields[len(next.Fields)-1].ID)
}

func (s *restSite) addColumn(name string) {
	next := s.export.SchemaByID(s.export.Schema)
	next.Fields = append(slices.Clone(next.Fields), catalogtest.Field{ID: s.export.LastColumn + 1, Name: name, Type: "string"})
	s.setSchema(next)
}

// partition replaces the spec by day with one that has an id, or removes it if the id is 0.
func (s *restSite) partition(id int) {
	s.export.Spec = id
	s.export.Specs = s.export.Specs[:1:1]
	if id != 0 {
		day := catalogtest.SpecField{Name: "day", Transform: "day", Source: s.export.SchemaByID(s.export.Schema).Fields[1].ID, ID: 1000}
		s.export.Specs = append(s.export.Specs, catalogtest.Spec{ID: id, Fields: []catalogtest.SpecField{day}})
	}
}

// commit adds a snapshot, of which the export keeps three, and writes the next version.
func (s *restSite) commit() Commit {
	s.clock = s.clock.Add(time.Second)
	e := &s.export
	e.Sequence++
	added := iceberg.Snapshot{
		ID: s.clock.UnixMicro(), Parent: e.Snapshot, Sequence: e.Sequence, TimeMillis: s.clock.UnixMilli(), SchemaID: e.Schema,
		List: fmt.Sprint(e.Location, "/metadata/list-", e.Sequence), Summary: map[string]string{"operation": "replace"},
	}
	e.Snapshots = append(e.Snapshots[max(0, len(e.Snapshots)-2):], added)
	e.Snapshot = added.ID
	e.UpdatedMillis = added.TimeMillis

	s.newest.Number = e.Sequence
	s.newest.Metadata, _ = json.Marshal(e)
	s.check(s.place.PutNew(s.Context(), s.versionName(), s.newest.Metadata))
	return s.newest
}

func (s *restSite) versionName() string {
	return fmt.Sprintf("metadata/v%d.metadata.json", s.newest.Number)
}

func (s *restSite) register(c Commit) error { return Register(s.Context(), s.to, place.Options{}, c) }

// advance commits and registers, and returns the catalog's table, which must show the export.
func (s *restSite) advance() *catalogtest.Table {
	s.Helper()
	s.check(s.register(s.commit()))
	return s.wantExport()
}

func (s *restSite) wantError(err error, texts ...string) {
	s.Helper()
	shown, _, _ := strings.Cut(fmt.Sprint(err), "\n") // the status has only the first line
	for _, text := range texts {
		if !strings.Contains(shown, text) {
			s.Fatalf("got %v, want an error with %q", err, text)
		}
	}
}

// asOwner sends a request that is not intercepted. The route is relative to the namespace.
func (s *restSite) asOwner(method, route string, body any) *httptest.ResponseRecorder {
	s.Helper()
	text, _ := json.Marshal(body)
	request := httptest.NewRequest(method, path.Join("/v1/namespaces", s.to.Namespace, route), bytes.NewReader(text))
	request.Header.Set("Content-Type", "application/json")
	response := httptest.NewRecorder()
	s.catalog.ServeHTTP(response, request)
	if response.Code/100 != 2 {
		s.Errorf("%s %s answers %d: %.300s", method, route, response.Code, response.Body)
	}
	return response
}

func (s *restSite) ownerCommits(updates ...object) {
	s.Helper()
	s.asOwner(http.MethodPost, "tables/events", object{"requirements": []object{}, "updates": updates})
}

func (s *restSite) ownerSets(key, value string) {
	s.Helper()
	s.ownerCommits(object{"action": "set-properties", "updates": object{key: value}})
}

// ownerComments comments on the third column.
func (s *restSite) ownerComments(comment string) {
	s.Helper()
	_, t := s.load()
	next := t.SchemaByID(t.Schema)
	next.Fields[2].Comment = comment
	for _, other := range t.Schemas {
		next.ID = max(next.ID, other.ID+1)
	}
	s.ownerCommits(object{"action": "add-schema", "schema": next}, object{"action": "set-current-schema", "schema-id": next.ID})
}

// load returns the name of the catalog's file in the export's location, and its content.
func (s *restSite) load() (name string, _ *catalogtest.Table) {
	s.Helper()
	var response struct {
		File     string `json:"metadata-location"`
		Metadata catalogtest.Table
	}
	s.check(json.NewDecoder(s.asOwner(http.MethodGet, "tables/events", nil).Body).Decode(&response))
	return strings.TrimPrefix(pathOf(response.File), s.place.URI("")+"/"), &response.Metadata
}

// wantExport checks that the catalog shows the newest commit, and that this commit is intact.
func (s *restSite) wantExport() *catalogtest.Table {
	s.Helper()
	describe := func(t *catalogtest.Table) (lines []string) {
		columns := func(id int) (text string) {
			for _, f := range t.SchemaByID(id).Fields {
				text += fmt.Sprint(f.ID, f.Name, f.Type, " ")
			}
			return text
		}
		spec := t.Specs[slices.IndexFunc(t.Specs, func(spec catalogtest.Spec) bool { return spec.ID == t.Spec })]
		lines = append(lines, fmt.Sprintln(t.UUID, t.Snapshot, spec, t.SortOrder, columns(t.Schema)))
		for _, snapshot := range t.Snapshots {
			lines = append(lines, fmt.Sprintln(snapshot.ID, snapshot.Sequence, snapshot.List, snapshot.Summary, columns(snapshot.SchemaID)))
		}
		for _, key := range slices.Sorted(maps.Keys(s.export.Properties)) {
			lines = append(lines, fmt.Sprintln(key, t.Properties[key]))
		}
		return lines
	}

	_, table := s.load()
	if got, want := describe(table), describe(&s.export); !reflect.DeepEqual(got, want) {
		s.Fatalf("the catalog has\n%s\nwant\n%s", got, want)
	}
	_, err := place.Read(s.Context(), s.place, s.versionName())
	s.check(err)
	return table
}

// catalogFiles returns the metadata files in a folder that are not commits.
func (s *restSite) catalogFiles(dir string) []string {
	names, err := s.place.List(s.Context(), dir)
	s.check(err)
	return slices.DeleteFunc(names, func(name string) bool { return strings.HasPrefix(name, "v") })
}

// remove deletes all files of some folders.
func (s *restSite) remove(dirs ...string) {
	for _, dir := range dirs {
		s.check(s.place.Sweep(s.Context(), dir, func(string) bool { return true }))
	}
}
