package where

import (
	"testing"
	"time"

	"nyala/store/schema"
)

func TestDifferentConditionsHaveDifferentIdentities(t *testing.T) {
	s := &schema.Schema{Key: []int{0}, Columns: []schema.Column{
		{ID: 1, Name: "n", Type: schema.Type{Kind: schema.Int64}},
		{ID: 2, Name: "m", Type: schema.Type{Kind: schema.Int64}},
		{ID: 3, Name: "x", Type: schema.Type{Kind: schema.Float64}},
		{ID: 4, Name: "s", Type: schema.Type{Kind: schema.String}},
		{ID: 5, Name: "j", Type: schema.Type{Kind: schema.JSON}},
	}}
	identityOf := func(text string) string {
		c, err := Bind(text, "t", s, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		return string(c.AppendIdentity(nil))
	}

	seen := map[string]string{}
	for _, text := range []string{
		"n = 1", "n = 2", "m = 1", "n < 1", "x = 1.5", "x = 2.5", "s in ('a', 'bc')", "s in ('ab', 'c')",
		"s like '%a'", "s like '%b'", "s not like '%a'", "n = 1 or m = 1", "n = 1 and m = 1",
		"(n = 1 or m = 1) and x = 1", "n = 1 or (m = 1 and x = 1)",
		"j.a = 1", "j.a = 2", "j.a = '1'", "j.b = 1", "j.a.b = 1", "j['a.b'] = 1",
	} {
		identity := identityOf(text)
		if other, ok := seen[identity]; ok {
			t.Errorf("%s has the identity of %s", text, other)
		}
		if identity != identityOf(text) {
			t.Errorf("%s has two identities", text)
		}
		seen[identity] = text
	}
}
