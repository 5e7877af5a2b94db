package aggregate

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"nyala/store/schema"
)

func bind(groupBy, aggregates string) (*Plan, error) {
	terms, err := Parse([]string{groupBy}, []string{aggregates})
	if err != nil {
		return nil, err
	}
	return terms.Bind("t", table)
}

func mustBind(t testing.TB, groupBy, aggregates string) *Plan {
	t.Helper()
	p, err := bind(groupBy, aggregates)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func TestFieldsAreNamedAsWritten(t *testing.T) {
	p := mustBind(t, " Bucket( TIME , 1m ),t.text,bucket(i8,10),",
		"COUNT, count(*),sum(i8),sum(d64),sum(f32),avg(d128),min(date),last(doc,time)")
	var got []string
	for _, c := range p.Columns {
		got = append(got, c.Name+": "+c.Type.String())
	}
	want := []string{"Bucket( TIME , 1m ): timestamp", "t.text: string", "bucket(i8,10): int64", "COUNT: int64", "count(*): int64",
		"sum(i8): decimal(38,0)", "sum(d64): decimal(38,3)", "sum(f32): float64", "avg(d128): float64", "min(date): date",
		"last(doc,time): json"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

var badTerms = []struct{ groupBy, aggregates, want string }{
	{"", " , ", "are empty"},
	{"text,text", "", `have "text" twice`},
	{"", "count(distinct text)", "use SQL, with nyala sql"},
	{"", "SUM( DISTINCT i8 )", "use SQL, with nyala sql"},
	{"", "count_distinct(text)", "use SQL, with nyala sql"},
	{"", "count(distinct)", `has no column "distinct"`},
	{"txt", "", `group_by: "txt": table t has no column "txt"`},
	{"bucket(doc,10)", "", "want a timestamp, a date or an integer"},
	{"sum(i8)", "", "want a column, or bucket"},
	{"bucket(time,1m", "", "parentheses do not match"},
	{"bucket(time)", "", "write it as bucket(event_time,1m)"},
	{"bucket(time,1M)", "", "such as 30s"},
	{"bucket(time,0w)", "", "positive interval"},
	{"bucket(time,1.5mo)", "", "positive interval"},
	{"bucket(i64,1w)", "", "positive integer"},
	{"bucket(time,60)", "", "such as 30s"},
	{"bucket(time,0s)", "", "positive interval"},
	{"bucket(time,1ns)", "", "positive interval"},
	{"bucket(time,999999999d)", "", "positive interval"},
	{"bucket(date,1h)", "", "interval in days"},
	{"bucket(i64,1m)", "", "positive integer"},
	{"bucket(i64,0)", "", "positive integer"},
	{"bucket(text,1m)", "", "want a timestamp, a date or an integer"},
	{"", "i64", `aggregate: "i64": want count,`},
	{"", "median(i64)", "want count,"},
	{"", "sum()", "write it as sum(x)"},
	{"", "sum(i8,i16)", "write it as sum(x)"},
	{"", "last(i8)", "write it as last(x,event_time)"},
	{"", "sum(i8) as total", "use SQL"},
	{"", "sum(i8) max(i8)", "a comma before the next term"},
	{"", "max(sum(i8))", "use SQL"},
	{"", "sum(text)", "want an integer, a float, a decimal or json"},
	{"", "avg(time)", "want an integer, a float, a decimal or json"},
	{"text", strings.Repeat("count,", termsMax), fmt.Sprint("more than ", termsMax, " terms")},
}

func TestBadTermsNameTheCause(t *testing.T) {
	for _, c := range badTerms {
		if _, err := bind(c.groupBy, c.aggregates); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("group_by=%s&aggregate=%s: got %v, want %q", c.groupBy, c.aggregates, err, c.want)
		}
	}
}

// Accepted terms can be run, and their names are terms with the same meaning.
func FuzzTerms(f *testing.F) {
	f.Add("bucket(time,1h30m),text", "count,sum(d128),min(f32),max(uuid),avg(i8),last(doc,time)")
	f.Add("bucket(time,2w),bucket(date,10000y)", "count")
	f.Add("doc", "sum(doc),max(doc),last(doc,doc)")
	f.Add("bucket(i64,9223372036854775807), bucket(date,106751991d)", "count( ),count(bin)")
	for _, c := range badTerms {
		f.Add(c.groupBy, c.aggregates)
	}
	rows := randomRows(rand.New(rand.NewPCG(1, 1)), 20)
	f.Fuzz(func(t *testing.T, groupBy, aggregates string) {
		p, err := bind(groupBy, aggregates)
		if err != nil {
			return
		}
		names := schema.Names(p.Columns)
		again := mustBind(t, strings.Join(names[:len(p.keys)], ","), strings.Join(names[len(p.keys):], ","))
		if !reflect.DeepEqual(again.Columns, p.Columns) || !slices.Equal(again.keys, p.keys) {
			t.Fatalf("got %v, and from its names %v", p.Columns, again.Columns)
		}
		g := p.NewGroups(p.Bytes())
		if err := g.Adder()(batchOf(p.Inputs, rows)); err != nil {
			t.Fatal(err)
		}
		if got, err := lines(g); err == nil && (len(got) == 0 || len(got) > len(rows)) {
			t.Fatalf("got %d groups of %d rows", len(got), len(rows))
		}
	})
}
