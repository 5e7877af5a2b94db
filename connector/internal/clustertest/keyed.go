package clustertest

// A check of gets and pages for any table.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/web"
)

// CheckKeyedReads compares the last rows of a table at a timestamp, or now for 0, with two pages and
// with a get of their keys. It also resumes a scan. It draws no random numbers.
func (c *Cluster) CheckKeyedReads(id, table string, at int64) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	call := func(method, route, body string) (string, http.Header) {
		if at != 0 {
			route += fmt.Sprint("&at=", at)
		}
		w := c.Serve(ctx, id, method, "/api/v1/tables/"+table+"/"+route, body)
		if w.Code != http.StatusOK && err == nil {
			var failure api.Error
			_ = json.Unmarshal(w.Body.Bytes(), &failure) // any other body has no code
			err = web.Errorf(w.Code, failure.Error.Code, "%s: got %d %s", route, w.Code, w.Body)
		}
		return w.Body.String(), w.Header()
	}
	t, ok := c.Nodes[id].Catalog.Snapshot().Table(table)
	if !ok {
		return fmt.Errorf("no table %s", table)
	}
	var key []string
	for _, k := range t.Schema.Key {
		key = append(key, t.Schema.Columns[k].Name)
	}
	last := "rows?order=key_desc&columns=" + strings.Join(key, ",")
	want, header := call(http.MethodGet, last+"&limit=10", "")
	_ = json.Unmarshal([]byte(header.Get(api.TimestampHeader)), &at) // err has any failure
	pages, header := call(http.MethodGet, last+"&limit=5&cursor=start", "")
	if cursor := header.Get(api.CursorHeader); cursor != "" {
		second, _ := call(http.MethodGet, last+"&limit=5&cursor="+cursor, "")
		pages += second
	}
	keys := strings.ReplaceAll(strings.Join(slices.Collect(strings.Lines(want)), ","), "\n", "")
	got, _ := call(http.MethodPost, "get?", `{"columns":`+JSON(key)+`,"keys":[`+keys+"]}")
	if err == nil && (pages != want || got != `{"rows":[`+keys+"]}\n") {
		err = fmt.Errorf("the last keys are %s, but the pages have %s, and a get has %s", want, pages, got)
	}
	if err == nil {
		_, err = c.ScanAndResume(id, table, api.ScanRequest{Columns: key, At: uint64(at), Limit: 100})
	}
	return err
}
