package lake

// How an export becomes visible, and what is removed after it.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"nyala/connector/export/place"
)

// Each version lists all snapshots with their offsets, so all versions together grow with the square
// of the snapshots. The newest versionsMin stay, and older ones as far as they fit in versionBytes.
const (
	versionsMin  = 3
	versionBytes = 2 << 20
)

// version is the content of a file vN.metadata.json.
type version struct {
	number   int64
	metadata []byte
}

// commit creates the pending versions. After an error they may exist all the same, so their files
// must stay.
func (a *attempt) commit(ctx context.Context) error {
	for _, v := range a.pending {
		name := versionName(v.number)
		err := a.Place.PutNew(ctx, name, v.metadata)
		if errors.Is(err, fs.ErrExist) { // by another node, or by a request whose answer was lost
			var got []byte
			if got, err = place.Read(ctx, a.Place, name); err == nil && !bytes.Equal(got, v.metadata) {
				return errOvertaken
			}
		}
		if err != nil {
			return err
		}
	}
	n, err := writeHint(ctx, a.Place)
	if err == nil && n != a.next.Number {
		return errOvertaken
	}
	return err
}

// writeHint makes the hint name the newest version, and returns that. It looks again after a write:
// a writer that hung may just have put an old number there.
func writeHint(ctx context.Context, p place.Place) (int64, error) {
	for written := int64(0); ; {
		n, err := newest(ctx, p)
		if err != nil || n == written {
			return n, err
		}
		if err := p.Put(ctx, hintName, fmt.Append(nil, n)); err != nil {
			return 0, err
		}
		written = n
	}
}

// removeGarbage removes what only forgotten snapshots need, and what failed attempts left.
func (a *attempt) removeGarbage(ctx context.Context) error {
	current, newest := a.next.files(), a.pending[len(a.pending)-1]
	oldest := max(a.table.Snapshots[0].Sequence, newest.number+1-int64(max(versionsMin, versionBytes/len(newest.metadata))))
	return a.sweep(ctx, func(dir, name string) bool {
		if n := numberIn(versionPattern, name); n > 0 {
			return dir == metadataDir && n < oldest
		}
		_, used := current[dir+name]
		n := numberIn(ownPattern, name)
		if strings.HasSuffix(name, stateSuffix) { // only its own version reads a state
			return n > 0 && n < oldest
		}
		return n > 0 && n <= a.next.Number && !used && a.next.Retired[dir+name] == 0
	})
}

func (a *attempt) sweep(ctx context.Context, garbage func(dir, name string) bool) (first error) {
	for _, dir := range []string{metadataDir, dataDir} {
		if err := a.Place.Sweep(ctx, dir, func(name string) bool { a.progress(); return garbage(dir, name) }); first == nil {
			first = err
		}
	}
	return first
}
