package command

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nyala/connector/api"
)

func TestDeleteSucceedsOnlyIfItIsComplete(t *testing.T) {
	for _, c := range []struct {
		flag, response string
		status         int
		want           string
	}{
		{"--yes", `{"step":"reading"} {"done":true,"complete":true}`, exitDone, "The purge is complete"},
		{"--yes", `{"done":true,"complete":true,"unchecked_tables":["old"]}`, exitDone, "letters. The rows may remain in table old"},
		{"--yes", `{"done":true,"remaining":["node n3 is down"]}`, exitNotHealthy, "Still stored:\n  node n3 is down"},
		{"--yes", `{"step":"reading"}`, exitFailed, "not complete"},
		{"--yes", `{"error":"no quorum"}`, exitFailed, "no quorum"},
		{"--dry-run", "", exitDone, "Found 7 rows"},
		{"--json", "", exitUsage, "pass --yes"},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			var q api.DeleteRequest
			if json.NewDecoder(r.Body).Decode(&q) == nil && q.DryRun {
				io.WriteString(w, `{"done":true,"dry_run":true,"rows":7}`)
			} else {
				io.WriteString(w, c.response)
			}
		}))
		var out strings.Builder
		args := []string{"delete", "events", "--where", "id = 1", "--purge", "--server", node.Listener.Addr().String(), c.flag}
		status := Main(args, strings.NewReader(""), &out, &out, func(string) (string, bool) { return "", false }, Tools{})
		node.Close()
		if status != c.status || !strings.Contains(out.String(), c.want) {
			t.Errorf("%+v: got status %d and %s", c, status, &out)
		}
	}
}
