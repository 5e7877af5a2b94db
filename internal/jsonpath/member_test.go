package jsonpath

import (
	"bytes"
	"encoding/json"
	"testing"
	"unicode/utf8"
)

var members = []struct{ value, name, want string }{
	{`{"a":1}`, "a", `1`},
	{" {\n\"b\" : [1, {\"a\":2}] ,\t\"a\" : \"x,}\" } ", "a", `"x,}"`},
	{`{"b":{"a":1}}`, "a", ``},
	{`{"b":{"a":[1,"]"]},"c":2}`, "b", `{"a":[1,"]"]}`},
	{`{"a":1,"a":null}`, "a", `null`},
	{`{"A":1}`, "a", ``},
	{`{"\u0061\"":true}`, `a"`, `true`},
	{`{"b":"\\","a":-1.5e3}`, "a", `-1.5e3`},
	{`{"b":"\",\"a\":1"}`, "a", ``},
	{`{"":0}`, "", `0`},
	{`{}`, "", ``},
	{`["a",1]`, "a", ``},
	{`"{\"a\":1}"`, "a", ``},
	{``, "a", ``},
}

func TestMemberReturnsTheLastValueOfAName(t *testing.T) {
	for _, c := range members {
		if got, ok := Member([]byte(c.value), c.name); string(got) != c.want || ok != (c.want != "") {
			t.Errorf("%q in %s: got %q, %v, want %q", c.name, c.value, got, ok, c.want)
		}
	}
}

func TestMemberDoesNotAllocate(t *testing.T) {
	value := []byte(`{"url":"/a\"b","items":[{"plan":1}],"plan":"pro"}`)
	if n := testing.AllocsPerRun(10, func() { Member(value, "plan") }); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

// FuzzMember compares Member with encoding/json. Invalid text must merely not cause a panic.
func FuzzMember(f *testing.F) {
	for _, c := range members {
		f.Add([]byte(c.value), c.name)
		f.Add([]byte(c.value[:len(c.value)/2]), c.name)
	}
	f.Fuzz(func(t *testing.T, value []byte, name string) {
		got, ok := Member(value, name)
		if !json.Valid(value) || !utf8.Valid(value) {
			return
		}
		var object map[string]json.RawMessage
		_ = json.Unmarshal(value, &object) // any other value leaves it empty
		if want, has := object[name]; ok != has || !bytes.Equal(got, want) {
			t.Errorf("%q in %s: got %q, %v, want %q, %v", name, value, got, ok, want, has)
		}
	})
}
