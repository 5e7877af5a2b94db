package where

import (
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/store/batch"
	"nyala/store/schema"
)

// events has the same JSON value v as a column, as the value of a map, and as a member of an object.
var events = func() *schema.Schema {
	text := schema.Column{Type: schema.Type{Kind: schema.String}}
	columns, _ := schema.Numbered([]schema.Column{
		field("v", jsonColumn), field("m", schema.MapOf(jsonColumn)), field("doc", jsonColumn), field("list", schema.ListOf(jsonColumn)),
		field("host", text), field("exit_page", text),
	}, 0)
	return &schema.Schema{Version: 1, Columns: columns}
}()

var stored = strings.Fields(`5.25 9 100 120 1.2e2 9007199254740993 "100" "9" "pro" "pr\u006f" "a\"b" true false "true" null [1] {"a":9}`)

// selected returns the stored values that a condition selects. A Filter and Fits must agree.
func selected(t *testing.T, c *Condition) string {
	t.Helper()
	rows := batch.NewBuilder(events.Columns, len(stored))
	var found []string
	for _, v := range stored {
		row := []schema.Value{
			{Bytes: []byte(v)}, {Bytes: schema.AppendItem(schema.AppendItem(nil, []byte("k")), []byte(v))},
			{Bytes: []byte(`{"k":0, "in":{"k": ` + v + ` }}`)}, {Bytes: schema.AppendItem(nil, []byte(v))}, schema.Null, schema.Null,
		}
		for i := range row {
			rows.Columns[i].AppendValue(row[i])
		}
		if c.Fits(events, row) {
			found = append(found, v)
		}
	}
	f, err := NewFilter(c, events)
	if err != nil {
		t.Fatal(err)
	}
	selection := batch.SelectAll(nil, len(stored))
	f.Apply(new(rows.View()), selection)
	for i, v := range stored {
		if filtered := selection[0]>>i&1 == 1; filtered != slices.Contains(found, v) {
			t.Errorf("%s: got %v from the filter, but not from Fits", v, filtered)
		}
	}
	return strings.Join(found, " ")
}

func mustBind(t *testing.T, text string) *Condition {
	t.Helper()
	c, err := Bind(text, "t", events, time.Time{})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestJSONComparesByItsOwnType(t *testing.T) {
	for text, want := range map[string]string{
		"X > 100":                       "120 1.2e2 9007199254740993",
		"100 < X":                       "120 1.2e2 9007199254740993",
		"not X > 100":                   "5.25 9 100",
		"X between 5 and 20":            "5.25 9",
		"X not between .5 and +1e3":     "9007199254740993",
		"X = 120.0":                     "120 1.2e2",
		"X = 9007199254740992":          "",
		"X != 120":                      `5.25 9 100 9007199254740993 "100" "9" "pro" "pr\u006f" "a\"b" true false "true" [1] {"a":9}`,
		"X = 100":                       "100",
		"X = '100'":                     `100 "100"`,
		"X = '100'::utf8":               `100 "100"`,
		"X = '100'::value":              "100",
		`X = '"100"'`:                   `"100"`,
		"X > '1e%2B02'::value":          "120 1.2e2 9007199254740993",
		"X = pro":                       `"pro" "pr\u006f"`,
		"X = 'pro'::value":              `"pro" "pr\u006f"`,
		`X = '"pro"'`:                   `"pro" "pr\u006f"`,
		`X = 'a"b'`:                     `"a\"b"`,
		"X != 'pro'":                    `5.25 9 100 120 1.2e2 9007199254740993 "100" "9" "a\"b" true false "true" [1] {"a":9}`,
		"X < 'a'":                       `"100" "9"`,
		"X in (9, pro, TRUE, null)":     `9 "pro" "pr\u006f" true`,
		"X not in (9, 120)":             `5.25 100 9007199254740993 "100" "9" "pro" "pr\u006f" "a\"b" true false "true" [1] {"a":9}`,
		"X not in (9, pro)":             `5.25 100 120 1.2e2 9007199254740993 "100" "9" "a\"b" true false "true" [1] {"a":9}`,
		"X not in (9, null)":            "",
		"X":                             "true",
		"not X":                         "false",
		"X = 'true'":                    `true "true"`,
		"X is false":                    "false",
		"X is not true and X is null":   "null",
		"X is not false and X = 9":      "9",
		"X is null":                     "null",
		"X is not null and X is null":   "",
		"X like 'pr%'":                  `"pro" "pr\u006f"`,
		"X like '%9%'":                  `9 9007199254740993 "9" {"a":9}`,
		"X not ilike '%R%'":             `5.25 9 100 120 1.2e2 9007199254740993 "100" "9" "a\"b" false [1] {"a":9}`,
		`X = '{"a":9}'`:                 `{"a":9}`,
		"X.a < 10":                      `{"a":9}`,
		"X['a'] is not null or X.A = 9": `{"a":9}`,
	} {
		for _, path := range []string{"v", "m['k']", "doc.in.k", `t.DOC["in"][k]`} {
			text := strings.ReplaceAll(text, "X", path)
			tree, _ := Parse(text)
			for _, text := range []string{text, tree.String()} {
				if got := selected(t, mustBind(t, text)); got != want {
					t.Errorf("%s: got %s, want %s", text, got, want)
				}
			}
		}
	}
	for text, want := range map[string]string{"list contains 120": "120 1.2e2", "list.a contains 9.0": `{"a":9}`, "v = 'null'": "null"} {
		if got := selected(t, mustBind(t, text)); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

// These conditions had the right result when JSON was compared as text, so connectors and scripts rely on it.
func TestConditionsOnJSONTextKeepWorking(t *testing.T) {
	for _, test := range []string{
		"!= true", "!= 9", `!= '"9"'`, `not in ('"9"', false)`, `like '"p%'`, `like '%9"'`, `not like '"p%'`, "like '%.2%'",
	} {
		for _, path := range []string{"v", "m['k']"} {
			text := path + " != 'null' and " + path + " " + test
			released, err := JSONAsText.BindLasting(text, "t", events)
			if err != nil {
				t.Fatal(err)
			}
			if got, want := selected(t, mustBind(t, text)), selected(t, released); got != want {
				t.Errorf("%s: got %s, want %s", text, got, want)
			}
		}
	}
	if got := selected(t, mustBind(t, `doc.in.k like '"%'`)); got != "" {
		t.Errorf("got %s, want no string that starts with a quote", got)
	}
}

// Old logs, old settings of connectors and the requests of old nodes depend on these results.
func TestJSONAsTextKeepsItsResults(t *testing.T) {
	for text, want := range map[string]string{
		"m['k'] between 120 and 9": "5.25 9 120",
		"v = '100'":                "100",
		`v like '"pro%'`:           `"pro"`,
		"v is null":                "",
		"doc.in = host":            "", // a value, and then a column
	} {
		c, err := JSONAsText.BindLasting(text, "t", events)
		if err != nil {
			t.Fatal(err)
		}
		if got := selected(t, c); got != want || c.NeedsTypedJSON() {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
	for _, text := range []string{"doc.in = 1", "m.k.a = 1", "v = pro"} {
		if _, err := JSONAsText.BindStoredRow(text, "t", events, time.Time{}); err == nil {
			t.Errorf("%s: got no error", text)
		}
	}
	c, err := BindExact("v > '100'", "t", events)
	if _, rest := c.Split(); err != nil || rest != nil {
		t.Errorf("another node's predicate: got %v, %v, want one that tablets evaluate", rest, err)
	}
}

func TestNeedsTypedJSON(t *testing.T) {
	for text, want := range map[string]bool{
		"host = a or m.k > 1": true, "v = 1": true, "doc.a is null": true, "size(list.a) > 1": true, "v is not true": true,
		"host = doc.a": false, `v = '{"a":1}'`: false, "v not in ('[]', '{}')": false, "m.k is not null": false, "m contains k": false,
	} {
		if got := mustBind(t, text).NeedsTypedJSON(); got != want {
			t.Errorf("%s: got %v, want %v", text, got, want)
		}
	}
}

func TestOnValuesSeesJSONAsRecordsSpellIt(t *testing.T) {
	for text, want := range map[string]string{`doc.a in (ann, '"bob"', 42)`: "ann bob 42", "doc.a != ann": "", "doc.a = true": ""} {
		var got []string
		OnValues(mustBind(t, text), events, func(_ schema.Type, v schema.Value) func(int) bool {
			got = append(got, string(v.Bytes))
			return nil
		})
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %q, want %s", text, got, want)
		}
	}
}

func TestValueThatMayNotBeMeantAsTextIsDoubted(t *testing.T) {
	for text, want := range map[string]bool{
		"host != exit_page": true, "host in (a, EXIT_PAGE)": true, "not (v = 1 or host = t.exit_page)": true, "doc.a != doc.b": true,
		`"host" = "exit_page"`: true, "(host, v) = (exit_page, 1)": true,
		`host != "exit_page"`: true, `not host = "exit_page"`: true, `host not in ("exit_page")`: true, `host < "exit_page"`: true,
		"host != 'exit_page'": false, `host = "exit_page"`: false, "host = 'exit_page'::value": false, "host = example.com": false,
		"host = exit_page.html": false, "a = host": false, "host = null": false,

		"host != `exit_page`": true, "host != lower(exit_page)": true, "host != (exit_page)": true, "host != [exit_page]": true,
		"host != exit_page::text": true, "host != s.exit_page": true, "host != main.t.exit_page": true, "doc.a != v+1": true,
		"doc.a != -v": true, "host != exit_page||v": true, "doc.a != doc->>b": true,
		"host = host-1": false, "host = /a/host": false, "host = order.host": false, "host = lower(x)": false,

		"host > 100": true, "100 < host": true, "not host between 1 and 9.5": true, "doc.a > 1,000": true, "doc.a > 100USD": true,
		"host > '100'": false, "host = 100": false, "host > 2026-11-20": false, "doc.a > 100": false, "doc.a > 1e3": false,
		"doc.a > 2026-11-20": false, "host > '100'::value": false,

		"doc.seen < '30d ago'": true, "doc.seen < now": true, "m['a'] > '1h ago'::value": true, "host < '30d ago'": true,
		"doc.seen = now": false, "doc.seen < 'now'::utf8": false, "host > 'now'::value": false,
	} {
		if doubt := mustBind(t, text).Doubt(); (doubt != nil) != want {
			t.Errorf("%s: got %v, want a doubt: %v", text, doubt, want)
		}
	}
}
