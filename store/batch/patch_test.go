package batch

import (
	"strings"
	"testing"

	"nyala/store/schema"
)

func TestPatched(t *testing.T) {
	long := `"` + strings.Repeat("x", patchedBytesMax) + `"`
	for _, c := range []struct{ stored, patches, want string }{
		{``, `"a":null}`, ``},
		{``, `"a":null,"b":1} "a":2}`, `{"a":2,"b":1}`},
		{`{"a":1}`, `"a":null}`, ``},
		{`{"a":1,"b":2}`, `"a":null,"a":[3]}`, `{"a":[3],"b":2}`},
		{`{"a.b":1,"a[0].c":2,"a\\.b":3,"ab":4}`, `"a":"text"}`, `{"a":"text","a\\.b":3,"ab":4}`},
		{`{"a":"text","b":{"c":1}}`, `"a.c":null,"b.d":2}`, `{"b":{"c":1},"b.d":2}`},
		{`[1]`, `"a":2}`, `{"":[1],"a":2}`},
		{`{"a":` + long + `}`, `"b":1}`, `{"#overflow":true,"b":1}`},
	} {
		var patches [][]byte
		for patch := range strings.FieldsSeq(c.patches) {
			patches = append(patches, []byte(PatchPrefix+patch))
		}
		got := Patched(schema.Value{Null: c.stored == "", Bytes: []byte(c.stored)}, patches)
		if string(got.Bytes) != c.want || got.Null != (c.want == "") {
			t.Errorf("%.40s with %s: got %.40s, want %s", c.stored, c.patches, got.Bytes, c.want)
		}
	}
}
