package command

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/connector/export"
	"nyala/store/schema"
)

// The node has a row for each key whose id is not 0, and echoes the key in it.
func TestGet(t *testing.T) {
	s := &schema.Schema{Version: 1, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "name", Type: schema.Type{Kind: schema.String}}, {ID: 2, Name: "id", Type: schema.Type{Kind: schema.Int64}},
		{ID: 3, Name: "doc", Type: schema.Type{Kind: schema.JSON}, Nullable: true},
	}}
	var times []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var out any = api.TableDetail{Name: "t", Schema: export.Schema(s)}
		if r.Method == http.MethodPost {
			var q api.GetRequest
			if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
				t.Error(err)
			}
			for i, key := range q.Keys {
				key["id"], key["doc"] = json.Number(fmt.Sprint(key["id"])), "x"
				if key["id"] == json.Number("0") {
					q.Keys[i] = nil
				}
			}
			out, times = api.GetResponse{Rows: q.Keys}, append(times, r.URL.Query().Get("at"))
			w.Header().Set(api.TimestampHeader, fmt.Sprint(at))
		}
		if err := json.NewEncoder(w).Encode(out); err != nil {
			t.Error(err)
		}
	}))
	defer server.Close()
	get := func(stdin string, args ...string) result {
		var stdout, stderr bytes.Buffer
		args = append([]string{"get", "t", "--server", strings.TrimPrefix(server.URL, "http://")}, args...)
		status := Main(args, strings.NewReader(stdin), &stdout, &stderr, func(string) (string, bool) { return "", false }, tools)
		return result{status, stdout.String(), stderr.String()}
	}
	s.Key = []int{0, 1}
	get("", "a=b,1", "id=9007199254740993, name=c", `"d,e",3`, `{"id":4,"name":"null"}`, "--format", "csv", "--columns", "name,id").
		want(t, 0, "name,id\na=b,1\nc,9007199254740993\n\"d,e\",3\nnull,4\n", "")
	get("", "a,0", "a,1", "--json").want(t, 3, `{"name":"a","id":1,"doc":"x"}`, "no row has the key a,0\n")
	get("", "name=a", "id=1").want(t, 2, "", `key "name=a": want 2 values with commas between them, for name,id`)
	get("", "a,b").want(t, 2, "", `key "a,b": column id: got "b", want a value of type int64`)
	get("", "id=1,id=2").want(t, 2, "", "column name is missing")
	get("", "a,1", "--format", "parquet").want(t, 2, "", "want one of table")
	s.Key, times = []int{1}, nil
	get("42\n\n"+strings.Repeat("id = 7\r\n", getKeys), "-", "--columns", "id", "--format", "csv").
		want(t, 0, "id\n42\n"+strings.Repeat("7\n", getKeys), "")
	if want := fmt.Sprint([]any{"", at}); fmt.Sprint(times) != want {
		t.Errorf("the requests were at %v, want %s", times, want)
	}
}
