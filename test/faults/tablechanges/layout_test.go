//go:build external

package tablechanges

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

// TestRenameRepartitionAndRebuild applies each change while a killed node restarts.
func TestRenameRepartitionAndRebuild(t *testing.T) {
	r := begin(t, nil, "{columns: [id], buckets: 2}", "[{columns: [id], buckets: 1}, {columns: [day], buckets: 2}]",
		"column: day, every: 1d", "column: day, every: 1d, ahead: 0")
	m := model{columns: "url,id,day,seq", key: func(rec record) any { return [2]any{rec.id, rec.fields["day"]} }}
	r.expect(m)

	r.kill()
	r.apply("name: events\n    columns", "name: views\n    renamed_from: events\n    columns", "table: events", "table: views",
		"buckets: 1", "buckets: 2")
	day := r.load.today.AddDate(0, 0, -5).Format("2006-01-02")
	r.load.setFields(func(rec record) { rec.fields["day"] = day })
	m.table = "views"
	r.expect(m)
	var table api.TableDetail
	rig.Check(r, json.Unmarshal([]byte(r.nyala("table", "describe", "views", "--json")), &table))
	if p := table.Partitions; len(p) != 3 || len(p[0].Tablets) != 2 || len(p[1].Tablets) != 4 {
		t.Errorf("got the ranges %+v, want 2 tablets in the first and 4 in the new one", p)
	}

	_, err := r.try("apply", r.edit("url, type: string", "url, type: int64"), "--rebuild", "--yes")
	if !strings.Contains(fmt.Sprint(err), "rows do not convert") {
		t.Fatalf("got %v, want rows that do not convert", err)
	}
	t.Log(err)

	r.kill()
	r.nyala("apply", r.edit("url, type: int64", "url, type: string", "seq, type: int32", "seq, type: string", "[id, day]", "[day, id]",
		"range: {column: day, every: 1d, ahead: 0}", ""), "--rebuild", "--yes")
	r.expect(m)
	r.nyala("table", "drop", "views_before_3", "--yes")
	r.expect(m)
}
