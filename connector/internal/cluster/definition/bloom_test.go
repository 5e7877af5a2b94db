package definition_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// wantBloom checks the description of the table, its files on all nodes, and a scan.
func (c *altering) wantBloom(want bool) {
	c.T.Helper()
	var table struct{ Schema api.ExportSchema }
	c.Must(json.Unmarshal(c.Request("n2", http.MethodGet, "/api/v1/tables/events").Body.Bytes(), &table))
	if got := table.Schema.Columns[3]; got.Bloom != want {
		c.T.Errorf("got the column %+v, want bloom %t", got, want)
	}
	c.AwaitThat(fmt.Sprint("files have bloom ", want), func() bool {
		with, copies := 0, map[rowset.Hash]int{}
		c.eachFile(func(fsys vfs.FS, name string, f *rowset.File) {
			var dump strings.Builder
			data, err := vfs.ReadFile(fsys, name)
			c.Must(err)
			c.Must(f.Dump(&dump))
			with += strings.Count(dump.String(), " bloom:32")
			copies[rowset.HashOf(data)]++
		})
		for _, n := range copies {
			if n != len(c.Nodes) {
				return false
			}
		}
		return len(copies) > 0 && (want && with == len(copies)*len(c.Nodes) || !want && with == 0)
	})
	got := c.Request("n3", http.MethodGet, "/api/v1/tables/events/rows?columns=id&where=text+in+('b','c')").Body.String()
	if got != `{"id":2}`+"\n" {
		c.T.Errorf("got the rows %q, want id 2", got)
	}
}

func TestBloomIsSwitchedOnARunningTable(t *testing.T) {
	const without, with = "text, type: string,", "text, bloom: true, type: string,"
	withAltering(t, 3, func(t *testing.T, c *altering) {
		c.Send(0, `{"tenant":1,"id":1,"n":1,"text":"a"}`, `{"tenant":1,"id":2,"n":1,"text":"b"}`, `{"tenant":1,"id":3,"n":1,"text":"d"}`)
		c.Await("n1", 3)
		c.compact()
		c.wantBloom(false)
		if got, want := c.alter(without, with), "~ column text string nullable -> string nullable bloom"; got != want {
			t.Errorf("got the plan %q, want %q", got, want)
		}
		c.compact()
		c.wantBloom(true)
		c.alter(with, without)
		c.compact()
		c.wantBloom(false)
		if done := c.compact(); done != 0 {
			t.Errorf("compacted %d tablets again", done)
		}
	})
}
