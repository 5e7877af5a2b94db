package sqlshell

import (
	"strings"
	"testing"
)

func TestDuckDBsCSVIsRewrittenAtAnyWriteBoundary(t *testing.T) {
	for _, k := range []struct {
		null     string
		safe     bool
		in, want string
	}{
		{"N", false, "a,b\nN,\n,N\r\n\n\"x,\n\"\",N\",=1\nrest", "a,b\n,\"\"\n\"\",\r\n\"\"\n\"x,\n\"\",N\",=1\nrest"},
		{"N", true, "-1,-1.5e-07,-x,\"=a,b\",N\n", "-1,-1.5e-07,'-x,\"'=a,b\",\n"},
		{"", false, ",N\n\n", ",N\n\n"},
	} {
		for length := range len(k.in) {
			var out strings.Builder
			w := &csvWriter{out: &out, null: k.null, safe: k.safe}
			w.Write([]byte(k.in[:length]))
			w.Write([]byte(k.in[length:]))
			w.flush()
			if out.String() != k.want {
				t.Fatalf("%q cut at %d: got %q, want %q", k.in, length, &out, k.want)
			}
		}
	}
}
