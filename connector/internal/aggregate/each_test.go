package aggregate

import (
	"io"
	"slices"
	"strings"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
)

var lists = func() *schema.Schema {
	text := schema.Column{Name: "text", Type: schema.Type{Kind: schema.String}}
	columns := []schema.Column{schema.ListOf(schema.Column{Type: int64Type}), text, schema.MapOf(text), schema.StructOf(text)}
	columns[0].Name, columns[0].Nullable, columns[2].Name, columns[3].Name = "numbers", true, "props", "geo"
	columns, _ = schema.Numbered(columns, 0)
	return &schema.Schema{Columns: columns}
}()

func bindLists(groupBy, aggregates string) (*Plan, error) {
	terms, err := Parse([]string{groupBy}, []string{aggregates})
	if err != nil {
		return nil, err
	}
	return terms.Bind("t", lists)
}

// batches is a stream in memory.
type batches []*batch.Batch

func (s *batches) Close() error { return nil }

func (s *batches) Next() (b *batch.Batch, _ error) {
	if len(*s) == 0 {
		return nil, io.EOF
	}
	b, *s = (*s)[0], (*s)[1:]
	return b, nil
}

// Neither a long list nor a long text next to it makes a batch large.
func TestEachExpandsRowsInBoundedBatches(t *testing.T) {
	p, err := bindLists("each(numbers)", "count,count(numbers),count(text)")
	if err != nil {
		t.Fatal(err)
	}
	list := func(times int, numbers ...int64) (v schema.Value) {
		for _, n := range slices.Repeat(numbers, times) {
			v.Bytes = schema.AppendItem(v.Bytes, schema.AppendLeaf(nil, int64Type, schema.Value{Int: n}))
		}
		return v
	}
	b, long := batch.NewBuilder(p.Inputs, 0), schema.Value{Bytes: make([]byte, 10_000)}
	for _, r := range []row{
		{list(100_000, 1, 2), schema.Null}, {schema.Null, long}, {list(0), long}, {list(500, 2), long},
		{schema.Value{Bytes: schema.AppendNullItem(nil)}, long}, {list(0), long},
	} {
		b.Columns[0].AppendValue(r[0])
		b.Columns[1].AppendValue(r[1])
	}
	view, g := b.View(), p.NewGroups(p.Bytes())
	err = each(p.Expand(&batches{&view, {}, &view}), func(b *batch.Batch) error {
		if b.MemoryBytes() > 2*expandedBytes {
			t.Fatalf("got a batch of %d bytes", b.MemoryBytes())
		}
		return g.Adder()(b)
	})
	got, _ := lines(g)
	if want := "NULL|2|2|2|,1|200000|200000|0|,2|201000|201000|1000|"; err != nil || strings.Join(got, ",") != want {
		t.Errorf("got %q, %v, want %s", got, err, want)
	}
}

func TestTermsWithPaths(t *testing.T) {
	for _, c := range []struct{ groupBy, aggregates, want string }{
		{"props['a,(b'], Each( props ), bucket(size(numbers),2), size(props)",
			"max(props[')']), last(geo.text,size(props)), count(geo)", ""},
		{"numbers", "", "or each(numbers) in group_by"},
		{"bucket(numbers,2)", "", "use size(numbers)"},
		{"each(numbers),each(props)", "", "only one each"},
		{"each(geo)", "", "want a list or a map"},
		{"each()", "", "write it as each(tags)"},
		{"", "sum(each(numbers))", "use SQL"},
		{"", "sum(numbers)", "cannot be compared or aggregated"},
		{"", "min(props)", "use props['KEY']"},
		{"", "last(geo,text)", "such as geo.text"},
	} {
		_, err := bindLists(c.groupBy, c.aggregates)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
