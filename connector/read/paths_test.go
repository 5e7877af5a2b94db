package read_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

const pathsConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka:
  brokers: [%s]
tables:
  - name: events
    columns:
      - {name: id, type: int64}
      - {name: tags, type: list<string>, default: []}
      - {name: props, type: map<string,string>, nullable: true}
      - {name: geo, type: struct, nullable: true, fields: [{name: country, type: string}, {name: zip, type: int32}]}
      - {name: items, type: list<struct>, nullable: true, fields: [{name: sku, type: string}, {name: qty, type: int32}]}
    primary_key: [id]
    hash: {columns: [id], buckets: 3}
connectors:
  - {name: app, topics: [app], table: events, where: "tags not contains test and (geo.zip is null or geo.zip > 0)"}
`

// Paths give the same results from memory and from files, on the node with a tablet and on the other.
func TestPathsAcrossNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 2, 1, 1, pathsConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
		c.StartAll()
		defer c.StopAll()
		c.ProduceValues(
			`{"id":1,"tags":["a","b"],"props":{"plan":"pro","a,b":"x;=1"},"geo":{"country":"DE","zip":7},`+
				`"items":[{"sku":"tea"},null,{"qty":2}]}`,
			`{"id":2,"tags":["a"],"props":{"plan":null},"geo":{"zip":5},"items":[{"sku":"tea","qty":1},{"sku":"jam"}]}`,
			`{"id":3,"props":{},"geo":{},"items":[]}`, `{"id":4}`, `{"id":5,"tags":["test"]}`, `{"id":6,"geo":{"zip":0}}`)
		c.AwaitDecided("n1", 6)
		answers := map[string]string{
			"columns=geo.country,props['plan'],size(items)&order=key":             "DE,pro,3 ,,2 ,,0 ,,",
			"columns=items.qty&where=items.sku contains tea&order=key":            `"[null,null,2]" "[1,null]"`,
			"columns=id&where=props contains plan&order=key":                      "1 2",
			"columns=id,size(props)&where=geo is null or size(props)=0&order=key": "3,0 4,",
			"columns=geo,geo.zip&where=geo.country=DE":                            `"{""country"":""DE"",""zip"":7}",7`,

			"columns=props['a,b'],props&where=id=1":                            `x;'=1,"{""a,b"":""x;'=1"",""plan"":""pro""}"`,
			"group_by=each(tags)&aggregate=count,sum(geo.zip),max(size(tags))": "a,2,12,2 b,1,7,2",
			"group_by=each(items.sku)&aggregate=count&where=size(tags)>0":      ",2 jam,1 tea,2",
			"group_by=geo.country,each(props)&aggregate=count(items)":          `,plan,1 DE,"a,b",1 DE,plan,1`,
		}
		check := func(when string) {
			for id, n := range c.Nodes {
				for _, old := range []bool{false, true} {
					n.Reader.Node = &peerSpy{Node: n.Reader.Node, old: old}
					for query, want := range answers {
						status, got := getRows(c, id, query+"&format=csv-safe")
						if status != http.StatusOK || strings.Join(strings.Fields(got)[1:], " ") != want {
							t.Errorf("%s, %s on %s, old peers %v: got %d %s, want %s", when, query, id, old, status, got, want)
						}
					}
					n.Reader.Node = n.Reader.Node.(*peerSpy).Node
				}
			}
		}
		check("in memory")
		time.Sleep(30 * time.Second)
		check("in files")
		status, file := getRows(c, "n1", "columns=id,items,items.sku,size(items),geo.zip,props['plan']&format=parquet")
		if status != http.StatusOK || !strings.HasSuffix(file, "PAR1") {
			t.Errorf("Parquet: got %d %q", status, file)
		}
		for query, want := range map[string]string{"columns=geo.zip": "takes columns, not paths", "columns=geo&field=x": "want a number"} {
			route := fmt.Sprint("/internal/v1/tablets/", c.EventsTable().Partitions[0].Tablets[0], "/rows?at=1&", query)
			got := c.Request("n1", http.MethodGet, route).Body.String() + c.Request("n2", http.MethodGet, route).Body.String()
			if !strings.Contains(got, want) {
				t.Errorf("%s: got %s, want %s", route, got, want)
			}
		}

		edited := func(pairs ...string) api.ApplyRequest {
			return clustertest.Replacing(strings.NewReplacer(pairs...).Replace(c.Config.StoredDefinition()))
		}
		_, err := c.Submit("n1", edited("name: zip", "name: code, renamed_from: zip"))
		if err == nil || !strings.Contains(err.Error(), `path geo.zip: the struct has no field "zip"`) {
			t.Errorf("renaming a field that the connector tests: got %v", err)
		}
		c.Apply(edited("name: zip, type: int32", "name: code, type: int64, renamed_from: zip", "geo.zip", "geo.code",
			"{name: qty, type: int32}", "{name: qty, type: int32}, {name: note, type: string}"))
		c.ProduceValues(`{"id":7,"geo":{"zip":-5000000000}}`, `{"id":8,"geo":{"zip":5000000000},"items":[{"note":"n"}]}`)
		c.AwaitDecided("n1", 8)
		answers = map[string]string{
			"columns=geo.code,items.note&order=key": `7,"[null,null,null]" 5,"[null,null]" ,[] , 5000000000,"[""n""]"`,
		}
		check("after a change of fields")
	})
}
