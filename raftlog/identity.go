package raftlog

// The identity of the log's owner, and what the log holds for each group.

import (
	"errors"
	"fmt"

	"nyala/raftlog/wal"
	"nyala/store/vfs"
)

// The log records the server that owns it, outside of any Raft group. Another server's log, or an
// empty one that replaces a lost one, must not be used: it lacks this node's votes and acknowledged
// entries.
const (
	identityGroup = 0 // not used by any tablet or by the system group
	identityKey   = "server"
)

// ErrCorrupt is wrapped by the errors of Open and of a failed Group if synced data was lost or
// modified.
var ErrCorrupt = wal.ErrCorrupt

// ErrNotOurs is wrapped by the error of Open if the log belongs to another node or incarnation, or
// is unexpectedly empty.
var ErrNotOurs = errors.New("not this node's log")

// checkIdentity verifies the log's owner, and records this server as the owner of a new log.
func (l *Log) checkIdentity() error {
	has := string(l.wal.Group(identityGroup).Value(identityKey))
	switch {
	case has == string(l.self):
		return nil
	case has != "":
		return fmt.Errorf("the log belongs to %s, want %s: %w", has, l.self, ErrNotOurs)
	case l.o.Used && len(l.wal.Groups()) == 0:
		return fmt.Errorf("the log is empty, but tablet files exist: %w", ErrNotOurs)
	}
	return l.wal.Group(identityGroup).Set(identityKey, []byte(l.self))
}

// Begin returns the first index in a group's log, the next index if the log is empty, and 0 if it
// never had an entry. The group's manifest must cover at least the entry before it.
func (l *Log) Begin(id GroupID) uint64 {
	g := l.wal.Group(uint64(id))
	if first := g.First(); first != 0 {
		return first
	}
	return g.Next()
}

// Next returns the index of the next entry in a group's log, or 0 if it never had an entry.
func (l *Log) Next(id GroupID) uint64 { return l.wal.Group(uint64(id)).Next() }

// Bytes returns the total size of a group's entries, starting at an index.
func (l *Log) Bytes(id GroupID, from uint64) int64 { return l.wal.Group(uint64(id)).Bytes(from) }

// Stored lists the groups that have any data in the log, started or not.
func (l *Log) Stored() (ids []GroupID) {
	for _, id := range l.wal.Groups() {
		if id != identityGroup {
			ids = append(ids, GroupID(id))
		}
	}
	return ids
}

// Span describes what a closed log holds for a group.
type Span = wal.Span

// Inspect reads a closed log without modifying it. It returns the log's owner, and what it holds
// for each group.
func Inspect(fsys vfs.FS, dir string) (owner string, spans map[GroupID]Span, err error) {
	groups, err := wal.Spans(fsys, dir)
	if err != nil {
		return "", nil, err
	}
	spans = map[GroupID]Span{}
	for id, s := range groups {
		if id == identityGroup {
			owner = string(s.Values[identityKey])
		} else {
			spans[GroupID(id)] = s
		}
	}
	return owner, spans, nil
}
