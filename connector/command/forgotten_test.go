package command

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nyala/connector/api"
)

// A script gets each warning once, and is not asked.
func TestReplayWarnsOfForgottenDeletes(t *testing.T) {
	var queries []string
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPost {
			queries = append(queries, r.URL.RawQuery)
		}
		for _, done := range []bool{false, true} {
			json.NewEncoder(w).Encode(api.Replay{MayUndoDeletes: 1, Warnings: []string{"rows can come back"}, Done: done})
		}
	}))
	defer s.Close()
	for flag, query := range map[string]string{"--json": "", "--keep-deleted": "keep_deleted=true"} {
		var stdout, stderr strings.Builder
		queries = nil
		args := []string{"dead-letters", "replay", flag, "--server", strings.TrimPrefix(s.URL, "http://")}
		exit := Main(args, strings.NewReader(""), &stdout, &stderr, func(string) (string, bool) { return "", false }, Tools{})
		if exit != exitDone || stderr.String() != "Warning: rows can come back.\n" || len(queries) != 1 || queries[0] != query {
			t.Errorf("%s: got exit status %d and %q after the requests %q", flag, exit, &stderr, queries)
		}
	}
}
