//go:build external

package parquet

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math/big"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
	"nyala/test/internal/self"
)

// everyType is a table with a column of each type, and names that SQL must quote.
const everyType = `tables:
  - name: every-type
    primary_key: [id, at]
    hash: {columns: [id], buckets: 1}
    columns:
      - {name: id, type: int64}
      - {name: at, type: timestamp}
      - {name: flag, type: bool, nullable: true}
      - {name: tiny, type: int8, nullable: true}
      - {name: small, type: int16, nullable: true}
      - {name: order, type: int32, nullable: true}
      - {name: ratio, type: float32, nullable: true}
      - {name: score, type: float64, nullable: true}
      - {name: price, type: "decimal(7,2)", nullable: true}
      - {name: total, type: "decimal(18,4)", nullable: true}
      - {name: wide, type: "decimal(25,5)", nullable: true}
      - {name: größe, type: string, nullable: true, bloom: true}
      - {name: text, type: string, nullable: true}
      - {name: raw, type: binary, nullable: true}
      - {name: guid, type: uuid, nullable: true}
      - {name: day, type: date, nullable: true}
      - {name: moment, type: timestamp, nullable: true}
      - {name: doc, type: json, nullable: true}
      - {name: nothing, type: string, nullable: true}
      - {name: tags, type: list<string>, nullable: true}
      - {name: props, type: "map<string,list<float64>>", nullable: true}
      - name: items
        type: list<struct>
        nullable: true
        fields: [{name: from, type: timestamp}, {name: cost, type: "decimal(5,2)"}, {name: sku, type: uuid}, {name: new, type: bool}]
`

// tableRows is enough for the dictionary of the column text to overflow.
const tableRows = 6000

type object = map[string]any

// firstHour is the first of the two hours that have rows. They are long past, so their folders are due.
var firstHour = time.Date(2026, 3, 1, 4, 0, 0, 0, time.UTC)

// rowOf returns a row as Spark prints it. Each column has nulls. Columns derived from few get a
// dictionary, and those derived from id get none.
func rowOf(id, version int) object {
	few := (id+version)%7 - 3
	instant := func(t time.Time) string { return t.Format("2006-01-02T15:04:05.000000Z") }
	number := func(format string, args ...any) json.Number { return json.Number(fmt.Sprintf(format, args...)) }
	uuid := func(n int) string { return fmt.Sprintf("%08x-0000-4000-8000-%012x", uint32(n*2654435761), n) }
	moment := instant(time.Date(1969, 12, 31, 23, 0, id, 1000*version, time.UTC))

	row := object{
		"flag": id%3 == 0, "tiny": 42 * few, "small": id - 3000, "order": id * 1000, "ratio": float64(few) / 8, "score": float64(id) / 4,
		"price": number("%d.25", 1000*few), "total": number("%d.0001", id-100), "wide": number("%d0000000000000001.00001", id-3000|1),
		"größe": fmt.Sprint("é😀", few), "text": fmt.Sprintf("%01000d", id/4), "raw": []byte{0xff, byte(id), byte(id >> 8)},
		"guid": uuid(id), "day": fmt.Sprint(1970+few, "-01-02"), "moment": moment, "doc": fmt.Sprintf(`{"n":%d}`, id),
		"tags":  []any{"a", nil, fmt.Sprint(id)}[:id%4],
		"props": object{"empty": []any{}, fmt.Sprint("k", few): []any{0.5, nil}},
		"items": []any{object{"from": moment, "cost": number("%d.99", few), "sku": uuid(few + 3), "new": few > 0}, nil},
	}
	for i, name := range slices.Sorted(maps.Keys(row)) {
		if (id+i)%11 == 0 {
			row[name] = nil
		}
	}
	row["id"], row["nothing"] = id, nil
	row["at"] = instant(firstHour.Add(time.Duration(id) * time.Second))
	return row
}

// table is a node with the table everyType, and the rows that it should have.
type table struct {
	*rig.Cluster
	t    *testing.T
	rows map[int]object
}

// startTable starts a node with the table and some exports of it, and fills the table.
func startTable(t *testing.T, exports string) *table {
	c := &table{Cluster: rig.NewCluster(t, rig.Options{Binary: self.Binary(t), Nodes: 1}), t: t, rows: map[int]object{}}
	c.Define(t, everyType+exports)
	c.Start(t, c.Nodes...)
	c.AwaitCount(t, "every-type", 0)
	c.write("upsert", 0, tableRows, 0)
	return c
}

// write upserts or deletes the rows with the ids [from, to).
func (c *table) write(op string, from, to, version int) {
	var body bytes.Buffer
	for id := from; id < to; id++ {
		row := rowOf(id, version)
		c.rows[id] = maps.Clone(row)
		if doc, ok := row["doc"].(string); ok {
			row["doc"] = json.RawMessage(doc)
		}
		if op == "delete" {
			delete(c.rows, id)
			row = object{"id": id, "at": row["at"]}
		}
		rig.Check(c.t, json.NewEncoder(&body).Encode(row))
	}
	c.post("tables/every-type/rows?op="+op, &body)
}

func (c *table) post(route string, body io.Reader) {
	c.t.Helper()
	response, err := http.Post("http://"+c.Nodes[0].HTTP+"/api/v1/"+route, "application/x-ndjson", body)
	rig.Check(c.t, err)
	defer response.Body.Close()
	text := rig.Must(io.ReadAll(response.Body))
	if response.StatusCode != http.StatusOK {
		c.t.Fatalf("%s: %s: %s", route, response.Status, text)
	}
}

// check compares the result of a query with the rows that keep selects, or with all if it is nil.
func (c *table) check(what string, got []string, keep func(object) bool) {
	c.t.Helper()
	var want []string
	for _, row := range c.rows {
		if keep == nil || keep(row) {
			want = append(want, canonical(string(rig.Must(json.Marshal(row)))))
		}
	}
	for i := range got {
		got[i] = canonical(got[i])
	}
	slices.Sort(got)
	slices.Sort(want)

	if len(got) != len(want) || len(want) == 0 {
		c.t.Errorf("%s: got %d rows, want %d", what, len(got), len(want))
		return
	}
	for i := range want {
		if got[i] != want[i] {
			short := strings.NewReplacer(strings.Repeat("0", 990), "0…")
			c.t.Errorf("%s:\n got %s\nwant %s", what, short.Replace(got[i]), short.Replace(want[i]))
			return
		}
	}
}

// canonical returns a JSON object with sorted keys, and with each number in one form.
func canonical(text string) string {
	var exact func(v any) any
	exact = func(v any) any {
		switch v := v.(type) {
		case json.Number:
			n, _ := new(big.Rat).SetString(string(v))
			return "number " + n.RatString()
		case []any:
			for i := range v {
				v[i] = exact(v[i])
			}
		case object:
			for key := range v {
				v[key] = exact(v[key])
			}
		}
		return v
	}

	var row any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	rig.Must(0, decoder.Decode(&row))
	return string(rig.Must(json.Marshal(exact(row))))
}
