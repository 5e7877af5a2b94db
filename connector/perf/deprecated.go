// Package perf forwards the names of release 0.1.0 to the package's current import path.
//
// Deprecated: use [nyala/tools/perf].
package perf

import "nyala/tools/perf"

// The functions of nyala/tools/perf.
var (
	Command = perf.Command
)
