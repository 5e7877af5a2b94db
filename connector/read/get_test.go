package read_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
)

// keyedCluster starts nodes that have one replica of each tablet of the table events.
func keyedCluster(t *testing.T, nodes int, table string) *clustertest.Cluster {
	head, _, _ := strings.Cut(aggregateLimitsConfig, "  - name: events")
	c := clustertest.NewOf(t, nodes, 1, 1, head+"  - {name: events, "+table+"}\n", kfake.NumBrokers(1), kfake.Ports(9092))
	c.Flush = node.FlushOptions{}
	c.StartAll()
	c.AwaitFormat("n1")
	return c
}

func getKeys(c *clustertest.Cluster, id, query, body string) (int, string) {
	w := c.Serve(c.T.Context(), id, http.MethodPost, "/api/v1/tables/events/get?"+query, body)
	return w.Code, w.Body.String()
}

func TestGetReturnsRowsOrNamesTheError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := keyedCluster(t, 1, `columns: [{name: s, type: string}, {name: id, type: int64}, {name: at, type: timestamp},
      {name: tags, type: list<string>, nullable: true}], primary_key: [s, id, at]`)
		defer c.StopAll()
		const key = `"s":"é\"","id":9007199254740993,"at":"2026-11-20T10:00:00Z"`
		first := c.PostUntilAnswered("n1", "source=test&sequence=1", "{"+key+`,"tags":["a"]}`)
		c.PostUntilAnswered("n1", "source=test&sequence=2", "{"+key+`,"tags":["a","b"]}`)
		edited := func(old, new string) string {
			return `{"keys":[{` + key + `},{` + strings.Replace(key, old, new, 1) + `}]}`
		}
		row := "{" + key + `,"tags":["a","b"]}`
		for _, k := range []struct {
			query, body string
			status      int
			want        string
		}{
			{"", edited("93", "92"), 200, `{"rows":[` + row + ",null]}\n"},
			{"", edited("9007199254740993", `"9007199254740993"`), 200, row + "," + row},
			{"", edited(`"s":"é`, `"\u0073" : "\u00e9`), 200, row + "," + row},
			{"", edited(`"2026-11-20T10:00:00Z"`, "1795168800000000"), 200, row + "," + row},
			{"", ` {"columns": ["size(tags)", "id"], "keys": [{` + key + `}]} `, 200, `[{"size(tags)":2,"id":9007199254740993}]`},
			{fmt.Sprint("at=", first.Timestamp), edited("", ""), 200, `"tags":["a"]`},
			{"", `{"keys":[],"columns":null}`, 200, `{"rows":[]}`},
			{"", edited(`"2026-11-20T10:00:00Z"`, "1795168800000"), 400, "keys[1]: column at: a number is microseconds"},
			{"", edited(`"id":9007199254740993,`, ""), 400, "keys[1]: column id is missing"},
			{"", edited(`"id"`, `"tags"`), 400, `keys[1]: \"tags\" is not a column of the primary key, which has s, id, at`},
			{"", edited(`"id"`, `"s"`), 400, "keys[1]: column s appears twice"},
			{"", edited("9007199254740993", "null"), 400, "keys[1]: column id: got null, want a value of type int64"},
			{"", edited("9007199254740993", "1.5"), 400, `keys[1]: column id: got \"1.5\"`},
			{"", edited(`"é\""`, "7"), 400, "keys[1]: column s: got a number"},
			{"", edited("é", strings.Repeat("x", 200<<10)), 400, "keys[1]: got 204819 bytes"},
			{"", `{"keys":[42]}`, 400, "keys[0]: got a number of 2 characters, want an object"},
			{"", `{"keys":[],"columns":["nope"]}`, 400, "no column"},
			{"", `{"keys":[],"columns":["id","id"]}`, 400, "requested twice"},
			{"", `{"keys":[],"colums":[]}`, 400, "colums"},
			{"", `{"keys":{}}`, 400, "of another type"},
			{"", `{}`, 400, "has no keys"},
			{"", "\ufeff{\r\n\"keys\": []\r\n}\r\n", 200, `{"rows":[]}`},
			{"", ``, 400, "not one JSON object"},
			{"", `{"keys":[]}{}`, 400, "not one JSON object"},
			{"limit=1", `{"keys":[]}`, 400, "unknown_parameter"},
			{"after=app:0:0&timeout=1s", `{"keys":[]}`, 504, "not_in_yet"},
			{"", `{"keys":[` + strings.Repeat("{"+key+"},", api.GetKeysMax) + "{" + key + "}]}", 413, "more than 10000 keys"},
			{"", `{"keys":[]}` + strings.Repeat(" ", api.GetBytesMax), 413, "the body exceeds 16 MiB"},
		} {
			if status, got := getKeys(c, "n1", k.query, k.body); status != k.status || !strings.Contains(got, k.want) {
				t.Errorf("%s %.200s: got %d %.300s, want %d %s", k.query, k.body, status, got, k.status, k.want)
			}
		}
	})
}

// The keys need several requests to the node with the tablet, and the rows more memory than a get
// reserves at first.
func TestGetOfManyKeysAndLargeRows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := keyedCluster(t, 2, `columns: [{name: id, type: string}, {name: text, type: string}], primary_key: [id]`)
		defer c.StopAll()
		var rows, keys []string
		for i := range api.GetKeysMax {
			keys = append(keys, fmt.Sprintf(`{"id":"%0120d"}`, i))
			if i%1000 == 999 {
				rows = append(rows, fmt.Sprintf(`{"id":"%0120d","text":"%s"}`, i, strings.Repeat("x", 100<<10)))
			}
		}
		c.PostUntilAnswered("n1", "source=test&sequence=1", strings.Join(rows, "\n"))
		for id := range c.Nodes {
			var got struct{ Rows []json.RawMessage }
			_, text := getKeys(c, id, "", `{"keys":[`+strings.Join(keys, ",")+"]}")
			if err := json.Unmarshal([]byte(text), &got); err != nil || len(got.Rows) != len(keys) {
				t.Fatalf("%s: got %.300s, %v", id, text, err)
			}
			for i, row := range got.Rows {
				if i%1000 == 999 && string(row) != rows[i/1000] || i%1000 != 999 && string(row) != "null" {
					t.Fatalf("%s: key %d: got %.200s", id, i, row)
				}
			}
			one := `{"keys":[` + keys[999] + "]}"
			if _, text := getKeys(c, id, "", one); text != `{"rows":[`+rows[0]+"]}\n" {
				t.Errorf("%s: one large row: got %.200s", id, text)
			}
		}
	})
}
