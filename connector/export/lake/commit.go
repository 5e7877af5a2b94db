package lake

// Committing an export, and garbage collection afterwards.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"nyala/connector/export/place"
	"nyala/connector/internal/lakecommit"
)

// Each version lists all snapshots with their offsets, so the total size of the versions is
// quadratic in the number of snapshots. The newest versionsMin are always kept, and older ones as
// long as they fit in versionBytes.
const (
	versionsMin  = 3
	versionBytes = 2 << 20
)

// version is the content of a vN.metadata.json file.
type version struct {
	number   int64
	metadata []byte
}

// commit creates the pending versions. They may exist even after an error, so their files must be
// kept.
func (a *attempt) commit(ctx context.Context) error {
	for _, v := range a.pending {
		name := lakecommit.Name(v.number)
		err := a.Place.PutNew(ctx, name, v.metadata)
		if errors.Is(err, fs.ErrExist) { // created by another node, or by a request whose response was lost
			var got []byte
			if got, err = place.Read(ctx, a.Place, name); err == nil && !bytes.Equal(got, v.metadata) {
				return errConcurrentExport
			}
		}
		if err != nil {
			return err
		}
	}
	n, err := writeHint(ctx, a.Place)
	if err == nil && n != a.next.Number {
		return errConcurrentExport
	}
	return err
}

// writeHint points the version hint at the newest version, and returns that version. It checks
// again after writing, because a stalled writer may have just stored an old number.
func writeHint(ctx context.Context, p place.Place) (int64, error) {
	for written := int64(0); ; {
		n, err := lakecommit.Newest(ctx, p)
		if err != nil || n == written {
			return n, err
		}
		if err := p.Put(ctx, hintName, fmt.Append(nil, n)); err != nil {
			return 0, err
		}
		written = n
	}
}

// removeGarbage removes the files that only expired snapshots need, and those left by failed
// attempts.
func (a *attempt) removeGarbage(ctx context.Context) error {
	needed := a.next.used()
	retired, err := a.readRetired(ctx, &a.next)
	if err != nil {
		return err
	}
	for name, number := range retired {
		needed[name] = needed[name] || number >= a.table.Snapshots[0].Sequence
	}
	for _, list := range a.next.RetiredLists {
		needed[list.Name] = true
	}

	newest := a.pending[len(a.pending)-1]
	oldest := max(a.table.Snapshots[0].Sequence, newest.number+1-int64(max(versionsMin, versionBytes/len(newest.metadata))))
	return a.sweep(ctx, func(dir, name string) bool {
		if n := lakecommit.Number(name); n > 0 {
			return dir == metadataDir && n < oldest
		}
		n := numberIn(ownPattern, name)
		if strings.HasSuffix(name, stateSuffix) { // a state file is read only by its own version
			return n > 0 && n < oldest
		}
		return n > 0 && n <= a.next.Number && !needed[dir+name]
	})
}

func (a *attempt) sweep(ctx context.Context, garbage func(dir, name string) bool) (first error) {
	for _, dir := range []string{metadataDir, dataDir} {
		err := a.Place.Sweep(ctx, dir, func(name string) bool { a.progress(); return garbage(dir, name) })
		if first == nil {
			first = err
		}
	}
	return first
}
