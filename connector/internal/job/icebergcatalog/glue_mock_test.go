package icebergcatalog

import (
	"bufio"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

const (
	glueAccessKey = "AKIDEXAMPLE"
	glueSecretKey = "the-secret-key"
	glueToken     = "the-session-token"
)

// mockGlue has one database with at most one table. It checks what moto does not: the version of an
// update, and the fields of a TableInput. It is reached through pipes, so that it runs in virtual time.
type mockGlue struct {
	t  *testing.T
	mu sync.Mutex // held during a request; tests use the fields between registrations, and in intercept

	hasDatabase bool
	table       map[string]any // the last TableInput, or nil
	version     int
	actions     []string // of all requests

	// intercept may respond to a request itself. It applies the request by calling serve.
	intercept func(action string, w http.ResponseWriter, serve func(http.ResponseWriter))
}

func (g *mockGlue) dial(_ context.Context, _, address string) (net.Conn, error) {
	if address != "127.0.0.1:1" {
		g.t.Errorf("got a connection to %s", address)
	}
	client, server := net.Pipe()
	go func() {
		defer server.Close()
		r, err := http.ReadRequest(bufio.NewReader(server))
		if err != nil {
			return
		}
		if w := g.respond(r); w.Body.Len() > 0 { // an empty response counts as lost
			w.Result().Write(server)
		}
	}()
	return client, nil
}

func (g *mockGlue) respond(r *http.Request) *httptest.ResponseRecorder {
	g.mu.Lock()
	defer g.mu.Unlock()
	w := httptest.NewRecorder()
	body, _ := io.ReadAll(r.Body)
	action := strings.TrimPrefix(r.Header.Get("X-Amz-Target"), "AWSGlue.")
	g.actions = append(g.actions, action)

	serve := func(w http.ResponseWriter) { g.serve(w, action, body) }
	switch token := r.Header.Get("X-Amz-Security-Token"); {
	case r.Header.Get("Authorization") != glueAuthorization(r, body) || token != glueToken:
		rejectInGlue(w, "InvalidSignatureException", "The canonical string should have been\nx-amz-security-token:"+token)
	case g.intercept != nil:
		g.intercept(action, w, serve)
	default:
		serve(w)
	}
	return w
}

// tableInputFields are those of Glue's API that apply to a table that is not a view or a link.
var tableInputFields = strings.Fields(`Name Description Owner LastAccessTime LastAnalyzedTime Retention StorageDescriptor
	PartitionKeys TableType Parameters`)

func (g *mockGlue) serve(w http.ResponseWriter, action string, body []byte) {
	var in struct {
		Name, VersionID string
		TableInput      map[string]any
		SkipArchive     bool
	}
	if err := json.Unmarshal(body, &in); err != nil {
		g.t.Error(err)
	}
	for field, value := range in.TableInput {
		if !slices.Contains(tableInputFields, field) || value == "" || value == nil {
			g.t.Errorf("%s has the invalid field %s: %q", action, field, value)
		}
	}
	if action == "UpdateTable" && (in.VersionID == "" || !in.SkipArchive) {
		g.t.Errorf("an update lacks VersionId or SkipArchive: %s", body)
	}

	switch {
	case action == "CreateDatabase" && g.hasDatabase, action == "CreateTable" && g.table != nil:
		rejectInGlue(w, glueExists, "It already exists.")
	case action == "CreateDatabase":
		g.hasDatabase = true
		io.WriteString(w, "{}")
	case !g.hasDatabase, action != "CreateTable" && g.table == nil, action == "GetTable" && g.table["Name"] != in.Name:
		rejectInGlue(w, glueNotFound, "Entity Not Found")
	case action == "GetTable":
		table := map[string]any{"VersionId": fmt.Sprint(g.version), "DatabaseName": "tracking", "CreateTime": 1.7e9}
		for field, value := range g.table {
			table[field] = value
		}
		json.NewEncoder(w).Encode(map[string]any{"Table": table})
	case action == "UpdateTable" && in.VersionID != fmt.Sprint(g.version):
		rejectInGlue(w, "ConcurrentModificationException", "Update table failed due to concurrent modifications.")
	case action == "CreateTable", action == "UpdateTable":
		g.table = in.TableInput
		g.version++
		io.WriteString(w, "{}")
	default:
		g.t.Errorf("got the action %q", action)
	}
}

func rejectInGlue(w http.ResponseWriter, code, message string) {
	w.WriteHeader(http.StatusBadRequest)
	json.NewEncoder(w).Encode(map[string]string{"__type": "com.amazonaws.glue#" + code, "message": message})
}

// glueAuthorization computes version 4 of AWS's signature. test/interop/glue also has botocore check it.
func glueAuthorization(r *http.Request, body []byte) string {
	const signed = "content-type;host;x-amz-content-sha256;x-amz-date;x-amz-security-token;x-amz-target"
	r.Header.Set("Host", r.Host)
	request := "POST\n/\n\n"
	for name := range strings.SplitSeq(signed, ";") {
		request += name + ":" + r.Header.Get(name) + "\n"
	}
	request += fmt.Sprintf("\n%s\n%x", signed, sha256.Sum256(body))

	at := r.Header.Get("X-Amz-Date")
	scope := fmt.Sprintf("%.8s/eu-west-1/glue/aws4_request", at)
	text := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", at, scope, sha256.Sum256([]byte(request)))
	key := []byte("AWS4" + glueSecretKey)
	for _, part := range append(strings.Split(scope, "/"), text) {
		mac := hmac.New(sha256.New, key)
		io.WriteString(mac, part)
		key = mac.Sum(nil)
	}
	return fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x", glueAccessKey, scope, signed, key)
}

func (g *mockGlue) parameters() map[string]any { return g.table["Parameters"].(map[string]any) }

func (g *mockGlue) storage() map[string]any { return g.table["StorageDescriptor"].(map[string]any) }

func (g *mockGlue) column(position int) map[string]any {
	return g.storage()["Columns"].([]any)[position].(map[string]any)
}

// before runs change once, just before the next request with that action.
func (g *mockGlue) before(wanted string, change func()) {
	g.intercept = func(action string, w http.ResponseWriter, serve func(http.ResponseWriter)) {
		if action == wanted {
			g.intercept = nil
			change()
		}
		serve(w)
	}
}

// fail replaces the next requests with that action by calls of respond.
func (g *mockGlue) fail(wanted string, times int, respond func(w http.ResponseWriter)) {
	g.intercept = func(action string, w http.ResponseWriter, serve func(http.ResponseWriter)) {
		if action != wanted || times == 0 {
			serve(w)
			return
		}
		times--
		respond(w)
	}
}
