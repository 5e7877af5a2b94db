package raftlog

// The failpoints of a group, at which tests cut the power.

import (
	"nyala/internal/failpoint"
	"nyala/raftlog/wal"
)

// Point is a failpoint in a group's log, at which a test cuts the power of a node; see
// Options.Reached. Each has a test of the same name.
type Point int

// The failpoints of a group. The WAL's are numbered after them.
const (
	BootstrapTerm     Point = iota // the first term is durable, but the first entry is not written
	Applied                        // entries are applied, but no caller has its result
	LogCut                         // entries below the durable index are deleted
	ManifestReceived               // a manifest has arrived from the leader
	ManifestPrepared               // its files have been fetched
	ManifestRestored               // the state machine has installed it, but the log is unchanged
	ManifestInstalled              // the log starts after it
	pointCount
)

var pointNames = append(failpoint.Names[Point]{
	"raftlog.bootstrap-term", "raftlog.applied", "raftlog.log-cut", "raftlog.manifest-received", "raftlog.manifest-prepared",
	"raftlog.manifest-restored", "raftlog.manifest-installed",
}, failpoint.NamesOf(wal.Points())...)

// String returns the failpoint's globally unique name.
func (p Point) String() string { return pointNames[p] }

// Points lists all failpoints.
func Points() []Point { return pointNames.All() }

func (l *Log) reached(p Point) { failpoint.Reach(l.o.Reached, p) }

// walReached returns the hook for the WAL's failpoints, or nil if Reached is not set.
func (o *Options) walReached() func(wal.Point) {
	if o.Reached == nil {
		return nil
	}
	return func(p wal.Point) { o.Reached(pointCount + Point(p)) }
}
