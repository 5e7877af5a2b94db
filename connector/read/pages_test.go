package read_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

// readPage returns the lines of a response, and its header.
func readPage(c *clustertest.Cluster, id string, q url.Values) ([]string, http.Header) {
	c.T.Helper()
	w := c.Request(id, http.MethodGet, "/api/v1/tables/events/rows?"+q.Encode())
	if w.Code != http.StatusOK {
		c.T.Fatalf("%v on %s: got %d %s", q, id, w.Code, w.Body)
	}
	return slices.Collect(strings.Lines(w.Body.String())), w.Header()
}

// keyValues are ascending JSON values for the types of key columns.
var keyValues = map[string][]string{
	"int8":          {"-128", "-1", "0", "7", "127"},
	"int64":         {"-9223372036854775808", "-3", "5", "9007199254740993", "9223372036854775807"},
	"int32":         {"-11", "-1", "0", "9", "25"},
	"string":        {`""`, `"a"`, `"a\u0000"`, `"a,\"b"`, `"é"`},
	"binary":        {`"AA=="`, `"AAE="`, `"YQ=="`, `"/w=="`, `"//8="`},
	"decimal(30,2)": {"-1000000000000000000000.00", "-0.01", "0.00", "1.50", "1000000000000000000000.00"},
	"date":          {`"1969-12-31"`, `"1970-01-01"`, `"2000-02-29"`, `"2026-11-20"`, `"9999-12-31"`},
	"timestamp": {`"1969-12-31T23:59:59.999999Z"`, `"1999-01-01T00:00:00Z"`, `"1999-01-01T00:00:00.000001Z"`, `"2026-11-20T10:00:00Z"`,
		`"2100-01-01T00:00:00Z"`},
	"uuid": {`"00000000-0000-0000-0000-000000000000"`, `"00000000-0000-0000-0000-000000000001"`, `"3be89c7d-275b-8346-e9a2-9df7bc7e22f2"`,
		`"80000000-0000-0000-0000-000000000000"`, `"ffffffff-ffff-ffff-ffff-ffffffffffff"`},
}

// Gets, orders, row comparisons, pages and resumed scans match a model, on any node, while rows change.
// A key is the digits a, b and c of a number in base 5, so the keys' order is the numbers' order.
func TestKeyedReadsMatchAModel(t *testing.T) {
	for seed, table := range [][4]string{
		{"int32", "string", "int64", "range: {column: a, every: 10}, hash: {columns: [b], buckets: 2}"},
		{"uuid", "int32", "binary", "range: {column: b, every: 20}, hash: {columns: [a, c], buckets: 2}"},
		{"decimal(30,2)", "timestamp", "int8", "hash: [{columns: [c], buckets: 2}, {columns: [a], buckets: 3}]"},
		{"date", "int8", "string", "hash: {buckets: 1}"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c := keyedCluster(t, 2, fmt.Sprintf(`columns: [{name: v, type: int64, nullable: true}, {name: c, type: '%[3]s'},
      {name: a, type: '%[1]s'}, {name: b, type: '%[2]s'}], primary_key: [a, b, c], %[4]s`, table[0], table[1], table[2], table[3]))
			defer c.StopAll()
			m := &keyedModel{c: c, rng: rand.New(rand.NewPCG(uint64(seed), 1)), types: table[:3], rows: map[int]int{}}
			for round := range 4 {
				m.write()
				for _, tablet := range c.Nodes["n1"].Catalog.Snapshot().Tablets {
					if round%2 == 0 {
						c.Request("n1", http.MethodPost, fmt.Sprintf("/api/v1/tablets/%d/flush", tablet.ID))
					}
				}
				m.checkGet()
				m.checkPages()
			}
		})
	}
}

type keyedModel struct {
	c        *clustertest.Cluster
	rng      *rand.Rand
	types    []string
	rows     map[int]int // v by key
	sequence int
}

func (m *keyedModel) node() string { return fmt.Sprint("n", 1+m.rng.IntN(2)) }

func (m *keyedModel) values(key int) []any {
	return []any{keyValues[m.types[0]][key/25], keyValues[m.types[1]][key/5%5], keyValues[m.types[2]][key%5]}
}

func (m *keyedModel) object(key int, more string) string {
	return fmt.Sprintf(`{"a":%s,"b":%s,"c":%s%s}`, append(m.values(key), more)...)
}

// literals returns the values of a key for a condition.
func (m *keyedModel) literals(key int) (all []any) {
	for _, v := range m.values(key) {
		text := v.(string)
		_ = json.Unmarshal([]byte(text), &text) // only a string needs it
		all = append(all, "'"+url.PathEscape(text)+"'::value")
	}
	return all
}

func (m *keyedModel) write() {
	m.sequence++
	op, body := []string{"upsert", "upsert", "delete"}[m.sequence%3], ""
	for _, key := range m.rng.Perm(125)[:1+m.rng.IntN(40)] {
		m.rows[key] = m.sequence*1000 + key
		body += m.object(key, fmt.Sprint(`,"v":`, m.rows[key])) + "\n"
		if op == "delete" {
			delete(m.rows, key)
		}
	}
	m.c.PostUntilAnswered(m.node(), fmt.Sprintf("source=test&sequence=%d&op=%s", m.sequence, op), body)
}

func (m *keyedModel) checkGet() {
	var keys, want []string
	for range 1 + m.rng.IntN(60) {
		key := m.rng.IntN(125)
		keys, want = append(keys, m.object(key, "")), append(want, "null")
		if v, ok := m.rows[key]; ok {
			want[len(want)-1] = fmt.Sprintf(`{"v":%d}`, v)
		}
	}
	_, got := getKeys(m.c, m.node(), "", `{"columns":["v"],"keys":[`+strings.Join(keys, ",")+"]}")
	if got != `{"rows":[`+strings.Join(want, ",")+"]}\n" {
		m.c.T.Fatalf("get of %v: got %s, want %v", keys, got, want)
	}
}

func (m *keyedModel) checkPages() {
	x, y := m.rng.IntN(125), m.rng.IntN(125)
	xs, ys := m.literals(x), m.literals(y)
	for _, k := range []struct {
		where string
		fits  func(key int) bool
	}{
		{"v > 0", func(int) bool { return true }},
		{fmt.Sprintf("(a,b,c) > (%s,%s,%s)", xs...), func(key int) bool { return key > x }},
		{fmt.Sprintf("a = %s and (b,c) <= (%s,%s)", xs...), func(key int) bool { return key/25 == x/25 && key <= x }},
		{fmt.Sprintf("(b,c) < (%s,%s)", xs[1:]...), func(key int) bool { return key%25 < x%25 }},
		{fmt.Sprintf("(a,b,c) in ((%s,%s,%s),(%s,%s,%s))", slices.Concat(xs, ys)...), func(key int) bool { return key == x || key == y }},
		{fmt.Sprintf("a in (%s,%s) and c in (%s,%s)", xs[0], ys[0], xs[2], ys[2]), func(key int) bool {
			return (key/25 == x/25 || key/25 == y/25) && (key%5 == x%5 || key%5 == y%5)
		}},
	} {
		var want, got []string
		for key := range 125 {
			if v, ok := m.rows[key]; ok && k.fits(key) {
				want = append(want, fmt.Sprintf("{\"v\":%d}\n", v))
			}
		}
		limit := 1 + m.rng.IntN(1+len(want))
		q := url.Values{"where": {k.where}, "columns": {"v"}, "order": {"key"}, "limit": {fmt.Sprint(limit)}}
		if m.rng.IntN(2) == 0 {
			q.Set("order", "key_desc")
			slices.Reverse(want)
		}
		resume := m.scan(api.ScanRequest{Where: q["where"], Columns: q["columns"], Order: q.Get("order"), Limit: uint64(limit)}, want)
		resumeUnordered := m.scan(api.ScanRequest{Where: q["where"], Columns: q["columns"], Limit: uint64(limit % 2 * limit)}, want)
		if first, _ := readPage(m.c, m.node(), q); !slices.Equal(first, want[:min(limit, len(want))]) {
			m.c.T.Fatalf("%v: got %v, want the first of %v", q, first, want)
		}
		for cursor, pages := api.CursorStart, 0; cursor != ""; pages++ {
			q.Set("cursor", cursor)
			page, header := readPage(m.c, m.node(), q)
			got, cursor = append(got, page...), header.Get(api.CursorHeader)
			if cursor != "" && len(page) != limit ||
				pages > 0 && len(page) == 0 || len(got) > len(want) {
				m.c.T.Fatalf("%v: page %d has %d rows after %v", q, pages, len(page), got)
			}
			if pages == 0 && cursor != "" {
				m.write()
			}
		}
		if !slices.Equal(got, want) {
			m.c.T.Fatalf("%v: the pages have %v, want %v", q, got, want)
		}
		resume()
		resumeUnordered()
	}
}

// scan checks a resumable scan of n1. The result resumes it on n2, at a random token and at the last.
func (m *keyedModel) scan(q api.ScanRequest, matching []string) (resume func()) {
	q.Resume = api.CursorStart
	all, err := m.c.Scan("n1", "events", q)
	m.c.Must(err)
	if want := min(len(matching), cmp.Or(int(q.Limit), len(matching))); len(all.Rows) != want {
		m.c.T.Fatalf("%+v: got %v, want %d of %v", q, all.Rows, want, matching)
	}
	for i, row := range all.Rows {
		if at := slices.Index(matching, row+"\n"); at < 0 || q.Order != "" && at != i || slices.Index(all.Rows, row) != i {
			m.c.T.Fatalf("%+v: got %v of %v", q, all.Rows, matching)
		}
	}
	return func() {
		for _, i := range []int{m.rng.IntN(len(all.Tokens)), len(all.Tokens) - 1} {
			m.c.Must(m.c.CheckResumes("n2", "events", q, all, all.Tokens[i]))
		}
	}
}

func TestCursors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := keyedCluster(t, 2, `columns: [{name: at, type: timestamp}, {name: id, type: int64}, {name: text, type: string}],
      primary_key: [at, id], history: 2m`)
		defer c.StopAll()
		var rows []string
		for id := range 3 {
			rows = append(rows, fmt.Sprintf(`{"at":%q,"id":%d,"text":"%s"}`, time.Now().UTC().Format(time.RFC3339), id,
				strings.Repeat("x", 100<<10)))
		}
		c.PostUntilAnswered("n1", "source=test&sequence=1", strings.Join(rows, "\n"))
		q := url.Values{"where": {"at > '30s ago'"}, "order": {"key"}, "limit": {"2"}, "cursor": {api.CursorStart}}
		page, header := readPage(c, "n1", q)
		cursor := header.Get(api.CursorHeader)
		if len(page) != 2 || cursor == "" {
			t.Fatalf("the first page of large rows has %d, and the cursor %q", len(page), cursor)
		}
		time.Sleep(40 * time.Second)
		with := func(name, value string) string {
			edited := url.Values{"where": q["where"], "order": q["order"], "cursor": {cursor}, "columns": {"id"}}
			edited.Set(name, value)
			return edited.Encode()
		}
		check := func(wants map[string]string) {
			for query, want := range wants {
				if _, got := getRows(c, "n2", query); !strings.Contains(got, want) {
					t.Errorf("%s: got %.200q, want %q", query, got, want)
				}
			}
		}
		check(map[string]string{with("format", "csv"): "id\n2\n"}) // first, because its failure is the most readable
		check(map[string]string{
			with("format", "json"): "[\n{\"id\":2}\n]", with("format", "parquet"): "PAR1",
			with("format", "arrow"):   "\x02\x00\x00\x00\x00\x00\x00\x00\xff\xff\xff\xff",
			with("order", "key_desc"): "belongs to another", with("where", "id > 0"): "belongs to another",
			with("order", ""): "needs order=key", with("count", "true"): "combined with count", with("cursor", ""): "cursor is empty",
			with("cursor", cursor[1:]): "is damaged", with("cursor", cursor[:len(cursor)-4]): "is damaged",
			with("cursor", "!"): "is damaged",
		})
		c.Must(c.CheckKeyedReads("n1", "events", 0))
		for i := range 10 {
			time.Sleep(time.Minute)
			c.PostUntilAnswered("n1", fmt.Sprint("source=test&op=delete&sequence=", 2+i), `{"at":"2000-01-01T00:00:00Z","id":0}`)
		}
		check(map[string]string{with("format", "csv"): `"history_too_old","message":"the cursor has expired`})
	})
}

func TestLargeRowsEndAPageAndRejectAGet(t *testing.T) {
	if testing.Short() {
		t.Skip("writes 70 MB")
	}
	synctest.Test(t, func(t *testing.T) {
		c := keyedCluster(t, 1, `columns: [{name: id, type: int64}, {name: text, type: string, default: '`+strings.Repeat("x", 16_000)+`'}],
      primary_key: [id]`)
		defer c.StopAll()
		var keys []string
		for id := range 4400 {
			keys = append(keys, fmt.Sprintf(`{"id":%d}`, id))
			if id%200 == 199 {
				c.PostUntilAnswered("n1", fmt.Sprint("source=test&sequence=", id), strings.Join(keys[id-199:], "\n"))
			}
		}
		page, header := readPage(c, "n1", url.Values{"order": {"key"}, "cursor": {api.CursorStart}})
		if len(page) != 1048 || header.Get(api.CursorHeader) == "" {
			t.Errorf("got a page of %d rows and the cursor %q, want 16 MiB and a cursor", len(page), header.Get(api.CursorHeader))
		}
		status, got := getKeys(c, "n1", "", `{"keys":[`+strings.Join(keys, ",")+"]}")
		if status != 413 || !strings.Contains(got, "exceed 64 MiB") {
			t.Errorf("a get of 70 MB: got %d %.200s", status, got)
		}
	})
}
