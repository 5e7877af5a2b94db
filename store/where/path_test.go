package where

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"nyala/store/batch"
	"nyala/store/schema"
)

func field(name string, c schema.Column) schema.Column {
	c.Name, c.Nullable = name, true
	return c
}

var jsonColumn = schema.Column{Type: schema.Type{Kind: schema.JSON}}

var nested = func() *schema.Schema {
	text, number := schema.Column{Type: schema.Type{Kind: schema.String}}, schema.Column{Type: schema.Type{Kind: schema.Int16}}
	columns, _ := schema.Numbered([]schema.Column{
		field("host", text), field("size", number), field("contains", text),
		field("tags", schema.ListOf(text)), field("props", schema.MapOf(text)), field("grid", schema.ListOf(schema.ListOf(number))),
		field("geo", schema.StructOf(field("country", text), field("zip", number), field("by", schema.MapOf(schema.ListOf(number))))),
		field("items", schema.ListOf(schema.StructOf(field("sku", text), field("tags", schema.ListOf(text)),
			field("attrs", schema.MapOf(number))))),
		field("doc", jsonColumn),
	}, 0)
	return &schema.Schema{Version: 1, Columns: columns}
}()

var texts = []string{"", "a", "b", "it's, (x]"}

// drawItem returns a value as encoding/json decodes it, and as an item of a cell.
func drawItem(t *rapid.T, c *schema.Column) (value any, item []byte) {
	appendChild := func(child *schema.Column) any {
		value, inner := drawItem(t, child)
		if inner == nil {
			item = schema.AppendNullItem(item)
		} else {
			item = schema.AppendItem(item, inner)
		}
		return value
	}
	n, object, list := rapid.IntRange(0, 4).Draw(t, c.Name), map[string]any{}, []any{}
	if n == 4 {
		return nil, nil
	}
	item = []byte{}
	switch c.Type.Kind {
	case schema.String:
		return texts[n], append(item, texts[n]...)
	case schema.Int16:
		return float64(n), schema.AppendLeaf(item, c.Type, schema.Value{Int: int64(n)})
	case schema.List:
		for range n {
			list = append(list, appendChild(c.Element()))
		}
		return list, item
	case schema.Map:
		for _, key := range texts {
			if n > 0 && rapid.Bool().Draw(t, "has") {
				item = schema.AppendItem(item, []byte(key))
				object[key] = appendChild(c.Element())
			}
		}
		return object, item
	}
	for i := range c.Fields {
		var inner []byte
		object[c.Fields[i].Name], inner = drawItem(t, &c.Fields[i])
		if inner != nil {
			item = schema.AppendItem(schema.AppendFieldID(item, c.Fields[i].ID), inner)
		}
	}
	return object, item
}

// modelPaths maps paths to their steps in decoded JSON. * stands for all elements of a list.
var modelPaths = map[string][]string{
	"tags": {"tags"}, "props": {"props"}, "grid": {"grid"}, "geo": {"geo"},
	"t.GEO.Country": {"geo", "country"}, "geo['zip']": {"geo", "zip"},
	"geo.by": {"geo", "by"}, "geo.by['a']": {"geo", "by", "a"}, "props['']": {"props", ""}, `props["a"]`: {"props", "a"},
	"props[b]": {"props", "b"}, "props.none": {"props", "none"}, "props['it''s, (x]']": {"props", texts[3]},
	"items.sku": {"items", "*", "sku"}, "items.tags": {"items", "*", "tags"}, "items.attrs": {"items", "*", "attrs"},
	"items.attrs['a']": {"items", "*", "attrs", "a"},
}

func modelValue(v any, steps []string) any {
	if v == nil || len(steps) == 0 {
		return v
	} else if steps[0] != "*" {
		return modelValue(v.(map[string]any)[steps[0]], steps[1:])
	}
	out := []any{}
	for _, element := range v.([]any) {
		out = append(out, modelValue(element, steps[1:]))
	}
	return out
}

func modelContains(v, want any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, func(element any) bool { return modelContains(element, want) })
	case map[string]any:
		_, found := v[want.(string)]
		return found
	}
	return v == want
}

// Paths and the conditions on them agree with a model on decoded JSON, for batches and for single rows.
func TestPathsFollowTheModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		object, row, b := map[string]any{}, []schema.Value{}, batch.NewBuilder(nested.Columns, 1)
		for i := range nested.Columns {
			c := &nested.Columns[i]
			var item []byte
			object[c.Name], item = drawItem(t, c)
			b.Columns[i].AppendValue(schema.ItemValue(c.Type, item))
		}
		view := b.View()
		for i := range view.Columns {
			row = append(row, view.Columns[i].Value(0))
		}
		checkValue := func(text string, want any) *Path {
			p, err := Resolve("t", nested, text)
			if err != nil {
				t.Fatal(err)
			}
			var got any
			printed := p.AppendJSON(nil, p.Value(row[nested.PositionOf(p.IDs[0])], new([]byte)))
			if err := json.Unmarshal(printed, &got); err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: got %s, want %v", text, printed, want)
			}
			return p
		}
		checkTest := func(test string, known, holds bool) {
			for text, want := range map[string]bool{test: known && holds, "not (" + test + ")": known && !holds} {
				c, err := Bind(text, "t", nested, time.Time{})
				if err != nil {
					t.Fatal(err)
				}
				pushed, rest := c.Split()
				f, _ := NewFilter(rest, nested)
				selection := []uint64{1}
				f.Apply(&view, selection)
				if len(pushed) > 0 || (selection[0] == 1) != want || c.Fits(nested, row) != want {
					t.Fatalf("%s: got %v, %v and %v, want %v for %v", text, pushed, selection, c.Fits(nested, row), want, object)
				}
			}
		}
		for _, text := range slices.Sorted(maps.Keys(modelPaths)) {
			v := modelValue(object, modelPaths[text])
			p := checkValue(text, v)
			checkTest(text+" is null", true, v == nil)
			s, _ := v.(string)
			switch p.Type.Kind {
			case schema.String:
				checkTest(text+" in (b, '', zz)", v != nil, s == "" || s == "b")
				checkTest(text+" = a or "+text+" = b", v != nil, s == "a" || s == "b")
				checkTest(text+" like '%x_'", v != nil, s == texts[3])
			case schema.Int16:
				checkTest("2 > "+text, v != nil, v == 0.0 || v == 1.0)
			case schema.List, schema.Map:
				var size any
				if v != nil {
					size = float64(reflect.ValueOf(v).Len())
				}
				checkValue("size( "+text+" )", size)
				checkTest("SIZE("+text+") between 1 and 2", v != nil, size == 1.0 || size == 2.0)
				if elements, _ := p.Elements(); elements.Type.Kind == schema.String {
					checkTest(text+" contains a", v != nil, modelContains(v, "a"))
					checkTest(text+" not contains ''", v != nil, !modelContains(v, ""))
				} else {
					checkTest(text+" contains 0", v != nil, modelContains(v, 0.0))
					checkTest(text+" contains 0.5", v != nil, false)
				}
			}
		}
	})
}

func TestPathsReserveNoWords(t *testing.T) {
	for text, want := range map[string]string{
		"host = example.com":        "host = 'example.com'",
		"example.com = host":        "host = 'example.com'",
		"host = geo.country":        "host = 'geo.country'",
		"'size(host)' = host":       "host = 'size(host)'",
		"host = x contains y":       "host = 'x contains y'",
		"size > 1":                  "size > '1'",
		"not contains = a":          "contains != 'a'",
		"where contains = a":        "contains = 'a'",
		"where not contains isnull": "contains is not null",
	} {
		c, err := Bind(text, "t", nested, time.Time{})
		if tests, rest := c.Split(); err != nil || rest != nil || Text(&tests[0], nested) != want {
			t.Errorf("%s: got %v, %v, want %s", text, tests, err, want)
		}
	}
}

func TestBadPathsSayWhatToWrite(t *testing.T) {
	for text, want := range map[string]string{
		"tags = 'a'":           "tags is a list<string>, which cannot be compared or aggregated: use size(tags), `tags contains VALUE`",
		"items.sku in (a)":     "`items.sku contains VALUE`",
		"props like 'a%'":      "use props['KEY']",
		"1 < geo":              "use a field, such as geo.country",
		"geo":                  "use a field",
		"geo.city = host":      `path geo.city: the struct has no field "city", want one of country, zip, by`,
		"geo.zip = a":          "column geo.zip is of type int16: want a number",
		"geo.zip.x = 1":        "got .x after a value of type int16",
		"geo. = 1":             "want .field or ['key']",
		"items[0].sku = a":     "a list has no index",
		"size(geo) = 1":        "got a struct, want a list or a map",
		"size(host) = 1":       "host is of type string, and only a list, a map, a struct or json has paths",
		"items contains a":     "name a field, as in items.sku",
		"geo contains a":       "geo is of type struct, want a list or a map",
		"host contains a":      "write: host like '%a%'",
		"grid contains 'text'": "want a number",
		"doc.items[0] = 1":     "a JSON array has no index",
		"doc.a = 'x'::bytes":   "not bytes",
	} {
		if _, err := Bind(text, "t", nested, time.Time{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", text, err, want)
		}
	}
}

// A path follows ids, so it does not mistake a new field for a dropped one with the same name.
func TestPathIgnoresADroppedNamesake(t *testing.T) {
	next := nested.Next()
	at := next.Position("geo")
	geo := &next.Columns[at]
	row := make([]schema.Value, len(next.Columns))
	row[at].Bytes = schema.AppendItem(schema.AppendFieldID(nil, geo.Fields[0].ID), []byte("DE"))
	next.DropField(geo, 0)
	next.AddField(geo, schema.Column{Name: "country", Type: schema.Type{Kind: schema.String}})
	for s, want := range map[*schema.Schema]bool{nested: true, next: false} {
		if c, err := BindLasting("geo.country = DE", "t", s); err != nil || c.Fits(s, row) != want {
			t.Errorf("version %d: got %v, want %v", s.Version, err, want)
		}
	}
}

func TestOnValuesSeesTheValuesOfPaths(t *testing.T) {
	for text, want := range map[string]string{
		"props['a'] = x": "x", "items.sku contains tea or geo.zip in (7)": "tea7", "size(tags) = 3": "", "tags not contains a": "",
	} {
		c, _ := Bind(text, "t", nested, time.Time{})
		got := ""
		test := OnValues(c, nested, func(t schema.Type, v schema.Value) func(int) bool {
			got += string(schema.AppendText(nil, t, v))
			return func(int) bool { return true }
		})
		if got != want || (test == nil) != (want == "") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}
