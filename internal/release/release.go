// Package release identifies this build of Nyala.
package release

import (
	"runtime/debug"
	"sync"
)

// Number is the release that this source builds. The Makefile reads it from this line. The Helm
// chart and the Python client have copies, which a test in test/repo compares with it.
const Number = "0.7.0"

// Version returns Number, followed by the commit if the build recorded it: 0.7.0+1f2e3d4c5b6a. The
// suffix .modified means that the work tree had uncommitted changes.
var Version = sync.OnceValue(func() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return withCommit(info.Settings)
	}
	return Number
})

func withCommit(settings []debug.BuildSetting) string {
	commit, modified := "", ""
	for _, s := range settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value[:min(12, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			modified = ".modified"
		}
	}
	if commit == "" {
		return Number
	}
	return Number + "+" + commit + modified
}
