package read

import (
	"strings"
	"testing"
)

func FuzzScanRequest(f *testing.F) {
	f.Add(`{"where":["id > 7"],"limit":1,"resume":"start"}`)
	f.Add(`{"resume":"` + encodeToken(resumeState{At: 1}, []byte(`{"id":1}`)) + `"}`)
	f.Add(`{"resume":"AAAAAA"}`) // the checksum of nothing
	f.Fuzz(func(t *testing.T, body string) {
		in, q, err := parseScan([]byte(body))
		if err != nil {
			return
		}
		if q.Limit < 0 || q.At < 0 || contentTypes[in.Format] == "" {
			t.Errorf("accepted %+v", in)
		}
		state, key, ok := parseToken[resumeState](in.Resume)
		if ok && encodeToken(state, key) != strings.Join(strings.Fields(in.Resume), "") { // base64 skips line breaks
			t.Errorf("%q is parsed as %+v and %q", in.Resume, state, key)
		}
	})
}
