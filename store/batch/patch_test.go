package batch

import (
	"strings"
	"testing"

	"nyala/store/schema"
)

func TestPatched(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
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
		got := ApplyPatches(schema.Value{Null: c.stored == "", Bytes: []byte(c.stored)}, patches, FirstSemantics)
		if string(got.Bytes) != c.want || got.Null != (c.want == "") {
			t.Errorf("%.40s with %s: got %.40s, want %s", c.stored, c.patches, got.Bytes, c.want)
		}
	}
}

func TestPatchesReachIntoObjectsUnderTheSecondSemantics(t *testing.T) {
	for _, c := range []struct{ stored, patch, first, second string }{
		{`{"a":{"b":1,"c":2}}`, `"a.b":null}`, `{"a":{"b":1,"c":2}}`, `{"a":{"c":2}}`},
		{`{"a":{"b":{"c":1}}}`, `"a.b.c":2}`, `{"a":{"b":{"c":1}},"a.b.c":2}`, `{"a.b.c":2}`},
		{`{"a":{"b.c":1}}`, `"a.b.c":null}`, `{"a":{"b.c":1}}`, `{"a":{"b.c":1}}`},
		{`{"a":"{\"b\":1,\"c\":2}"}`, `"a.b":null}`, ``, `{"a":{"c":2}}`},
		{`{"n":1,"n#1":2,"n1":3}`, `"n":null}`, `{"n#1":2,"n1":3}`, `{"n1":3}`},
		{`{"A":{"B":1},"N":1,"P":1}`, `"\\ia.b":null,"\\in":null,"p":null}`, `{"A":{"B":1},"N":1,"P":1}`, `{"P":1}`},
		{`[1]`, `"a":null}`, `{"":[1]}`, `[1]`},
	} {
		for semantics, want := range []string{FirstSemantics: c.first, SecondSemantics: c.second} {
			got := ApplyPatches(schema.Value{Bytes: []byte(c.stored)}, [][]byte{[]byte(PatchPrefix + c.patch)}, Semantics(semantics))
			if string(got.Bytes) != want {
				t.Errorf("%s with {%s under semantics %d: got %s, want %s", c.stored, c.patch, semantics, got.Bytes, want)
			}
		}
	}
}
