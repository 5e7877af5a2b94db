package sqlshell

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

var propertyTables = []jsonTable{
	{name: "events", columns: []string{"props"}, maps: []string{"attrs"}}, {name: "other", columns: []string{"geo"}},
}

// A certain lookup is an error, and another one is a warning.
var lookupScripts = map[string]string{
	"where props['plan'] = 'pro'":                     "props['plan'] true",
	"where attrs['plan'] NOT IN ('a', 'b')":           "attrs['plan'] true",
	`where e."Props"['a']['b']>100`:                   `e."Props"['a']['b'] true`,
	"where 100 <= props.revenue":                      "props.revenue true",
	"join users props on true where props.id > 1":     "props.id false",
	"where props['n'] = 5":                            "props['n'] true",
	"where 'x' = attrs['n']":                          "attrs['n'] true",
	"where props['url'] like '/%'":                    "props['url'] true",
	"where starts_with(props['url'], '/')":            "props['url'] true",
	"where props['plan']::varchar = 'pro'":            "props['plan'] true",
	"where lower(cast(props['a'] as text)) = 'pro'":   "props['a'] true",
	"where ((props['n'])) > 100":                      "props['n'] true",
	"where coalesce(props['n'], 0) > 100":             "props['n'] true",
	"where (props->'n') > 100":                        "props->'n' true",
	"where json_extract(props, '$.n') > 100":          "json_extract(props, '$.n') true",
	"having MAX( props['revenue'] ) is null":          "props['revenue'] true",
	"having max(distinct props['n']) is null":         "props['n'] true",
	"having arg_max(id, props['n']) is null":          "props['n'] true",
	"having max(case when a then props.n end) > 0":    "props.n true",
	"having min(case when a then 0 else props.n end)": "props.n true",
	"having max(if(a, props.n, null)) is null":        "props.n true",
	"where props.n is not distinct from 100":          "props.n true",
	"where props.n = (100)":                           "props.n true",
	"where 100 in (props.n, 5)":                       "props.n true",
	"where case props.n when 100 then a end":          "props.n true",
	"where case when a then props.n end::double > 1":  "",
	"where case when props.paid then 1 end > 0":       "",
	"where if(props.paid, 1, 0) > 0":                  "",
	"order by id, props['revenue'] desc":              "props['revenue'] true",
	"order by 2 desc limit 1":                         "props.y true",
	"order by x desc limit 1":                         "props['x'] true",
	"group by all order by x":                         "props['x'] false",
	"where x > 100":                                   "props['x'] false",
	"order by 3, x::double; select 1 as x order by x": "",
	"having arg_max(props['n'], id) is null":          "",
	"where props['revenue']::double > 100":            "",
	"where 1 < (props['revenue'])::double":            "",
	"where cast(props['n'] as int) = 5":               "",
	"where (props['a']->>'$') = 'pro'":                "",
	"where (props->'a'->>'b') = 'pro'":                "",
	"where (props->>'plan') = 'pro'":                  "",
	"where json_type(props['a']) = 'NULL'":            "",
	`where attrs['plan'] <> '"pro"'`:                  "",
	"where props.paid = true":                         "",
	"where props['a'] is null group by props":         "",
	"where geo['zip'] > 1 and myprops.a > 1":          "",
	"where a = 'props.a > 1' -- props.a > 1":          "",

	`where a = E'it\'s' and props.n > 1 and b <> 'b'`:   "props.n true",
	`where a = $$it's$$ and props.n > 1 and b <> 'b'`:   "props.n true",
	`where /* /* */ ' */ props.n>-1 and b <> 'b'`:       "props.n true",
	`where a = $q$ props.n > 1 $q$ or "a""props".n > 1`: "",
	`where props . n = $$pro$$`:                         "props . n true",
	`order by "X"`:                                      "props['x'] true",
	`, query_table('other') where geo['zip'] > 1`:       "geo['zip'] true",
}

func TestComparedLookupsAreFound(t *testing.T) {
	for clause, want := range lookupScripts {
		script := "select props['x'] as x, props.y, id from events e " + clause
		query, err := queryPiece(script)
		if err != nil {
			t.Fatal(err)
		}
		named := slices.DeleteFunc(slices.Clone(propertyTables), func(t jsonTable) bool { return !mayName(query.sql, t.name) })
		found := comparedLookups(query.sql, named)
		if got := strings.Trim(fmt.Sprint(found), "[{}]"); got != want {
			t.Errorf("%s: got %s, want %s", clause, got, want)
		}
	}
}
