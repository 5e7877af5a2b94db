package lakecommit

import (
	"path"
	"testing"
)

func TestOnlyCommitsHaveNumbers(t *testing.T) {
	for base, want := range map[string]int64{
		path.Base(Name(12)):                   12,
		"v012.metadata.json":                  0,
		"v99999999999999999999.metadata.json": 0,
		"version-hint.text":                   0,
	} {
		if got := Number(base); got != want {
			t.Errorf("%s: got %d, want %d", base, got, want)
		}
	}
}
