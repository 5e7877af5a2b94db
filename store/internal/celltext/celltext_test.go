package celltext

import (
	"encoding/json"
	"maps"
	"testing"
)

func versionsOf(members []Member) map[string]int64 {
	versions := map[string]int64{}
	for _, m := range members {
		versions[m.Name] = m.Version
	}
	return versions
}

func FuzzSameAsJSON(f *testing.F) {
	for text, want := range map[string]bool{
		`{}`: true, `{"cells":{"a":0,"b\\é":-7},"deleted":{"*":9223372036854775807}}`: true, `{"deleted":{"a,}":1}}`: true,
		`{"cells":{"b":1,"a":1}}`: false, `{"cells":{"a":01}}`: false, `{"cells":{"a":9223372036854775808}}`: false,
		`{"cells":{"\u003c\"":1}}`: false, `{"cells":{"a":1.5}}`: false, `{"cells":{"a":1`: false, `{"cells":{}}`: false, ``: false,
	} {
		if _, _, ok := Parse(text); ok != want {
			f.Errorf("%s: got %t, want %t", text, ok, want)
		}
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var want struct {
			Cells   map[string]int64 `json:"cells,omitempty"`
			Deleted map[string]int64 `json:"deleted,omitempty"`
		}
		err := json.Unmarshal([]byte(text), &want)
		cells, deleted, ok := Parse(text)
		if ok && (err != nil || !maps.Equal(versionsOf(cells), want.Cells) || !maps.Equal(versionsOf(deleted), want.Deleted)) {
			t.Fatalf("got %v and %v, want %v and the error %v", cells, deleted, want, err)
		}
		printed, _ := json.Marshal(want)
		if got := Append(nil, nil, want.Cells, want.Deleted); string(got) != string(printed) {
			t.Fatalf("got %s, want %s", got, printed)
		}
	})
}
