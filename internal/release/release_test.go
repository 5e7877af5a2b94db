package release

import (
	"runtime/debug"
	"testing"
)

func TestVersionHasTheCommitIfKnown(t *testing.T) {
	commit := debug.BuildSetting{Key: "vcs.revision", Value: "1f2e3d4c5b6a79881f2e3d4c5b6a79881f2e3d4c"}
	for want, settings := range map[string][]debug.BuildSetting{
		Number:                            {{Key: "GOOS", Value: "linux"}},
		Number + "+1f2e3d4c5b6a":          {commit, {Key: "vcs.modified", Value: "false"}},
		Number + "+1f2e3d4c5b6a.modified": {commit, {Key: "vcs.modified", Value: "true"}},
	} {
		if got := withCommit(settings); got != want {
			t.Errorf("%v: got %s, want %s", settings, got, want)
		}
	}
}
