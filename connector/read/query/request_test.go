package query

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"nyala/store/schema"
)

// A plan reads only the fields that its paths need. The ids are id 1, geo 2, props 3, country 4, zip 5,
// key 6 and value 7.
func TestPlanOfPaths(t *testing.T) {
	text := func(name string) schema.Column {
		return schema.Column{Name: name, Type: schema.Type{Kind: schema.String}}
	}
	columns := []schema.Column{text("id"), schema.StructOf(text("country"), text("zip")), schema.MapOf(text(""))}
	columns[1].Name, columns[2].Name = "geo", "props"
	columns, _ = schema.Numbered(columns, 0)
	many := "columns=id"
	for i := range pathsMax + 1 {
		many += fmt.Sprint(",props.k", i)
	}
	for parameters, want := range map[string]string{
		"columns=geo.country":                            "[geo.country] from [geo] [4]",
		"columns=props['a,b'],geo.zip&order=key":         "[props['a,b'] geo.zip] from [id props geo] [5 7]",
		"columns=geo&where=geo.zip=1":                    "[geo] from [geo] [2 5]",
		"where=geo.zip=1":                                "[id geo props] from [id geo props] []",
		"count=1&where=props contains a and id=1":        "[] from [props] [6]",
		"columns=geo.zip,GEO['zip'],size(props),geo.ZIP": "column GEO['zip'] is requested twice",
		many: "more than 256 paths",
	} {
		values, _ := url.ParseQuery(parameters)
		r, _ := ParseRequest(values)
		p, err := Bind("t", &schema.Schema{Columns: columns, Key: []int{0}}, r)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(schema.Names(p.Columns), " from ", schema.Names(p.Fetch), p.Fields)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%.60s: got %s, want %s", parameters, got, want)
		}
	}
}
