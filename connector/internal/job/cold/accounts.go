package cold

// What one sweep passes on to the next, and to the status, through the catalog.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/base64"
	"maps"
	"slices"

	"nyala/connector/catalog"
)

// keyOf returns the short name by which the catalog knows an object. If two objects had the same key, one could
// stay as a stray, or have a shorter grace. It would still need its own proof.
func keyOf(f folder, name string) string {
	digest := sha256.Sum256([]byte(f.String() + "/" + name))
	return base64.RawURLEncoding.EncodeToString(digest[:6])
}

// memory is an index of a destination's accounts.
type memory struct {
	strays   map[string]bool
	replaced map[string]catalog.Micros // since when
	unmarked map[catalog.TabletID]bool
}

func remember(known *catalog.ColdStore) memory {
	m := memory{strays: map[string]bool{}, replaced: map[string]catalog.Micros{}, unmarked: map[catalog.TabletID]bool{}}
	for _, a := range known.Accounts {
		for _, key := range a.Strays {
			m.strays[key] = true
		}
		for _, r := range a.Replaced {
			for _, key := range r.Keys {
				m.replaced[key] = r.Since
			}
		}
		for _, id := range a.Unmarked {
			m.unmarked[id] = true
		}
	}
	return m
}

func (w *sweep) accountOf(directory string) *catalog.ColdAccount {
	if w.accounts[directory] == nil {
		w.accounts[directory] = &catalog.ColdAccount{Directory: directory}
	}
	return w.accounts[directory]
}

// record stores the strays, and the garbage that is left.
func (w *sweep) record(ctx context.Context) error {
	for _, f := range slices.SortedFunc(maps.Keys(w.garbage), folder.compare) {
		for _, g := range w.garbage[f] {
			w.addToAccount(f, g)
		}
	}

	cmd := catalog.AccountCold{
		To: w.to, Diverged: w.known.Diverged, Accounted: w.known.Accounted, Directories: w.directories, VersionsHidden: w.versionsHidden,
	}
	for _, directory := range slices.Sorted(maps.Keys(w.accounts)) {
		a := w.accounts[directory]
		if len(a.Strays)+len(a.Unmarked) > 0 || a.Garbage.Objects+a.Versions.Objects > 0 {
			cmd.Accounts = append(cmd.Accounts, *a)
		}
	}
	_, err := w.commit(ctx, cmd)
	return err
}

func (w *sweep) addToAccount(f folder, g *garbage) {
	// Without an answer from any replica, a purge only suspects that an object was replaced.
	key := keyOf(f, g.name)
	if _, wasReplaced := w.remembered.replaced[key]; !g.buried && !wasReplaced && len(w.surveys[f.tablet].answers) == 0 {
		return
	}

	a := w.accountOf(f.directory)
	sum := &a.Garbage
	if g.onlyOld {
		sum = &a.Versions
	}
	sum.Add(catalog.ColdGarbage{Objects: 1, Bytes: g.bytes, Since: g.since, Due: g.due, Problem: cmp.Or(g.refusal, g.doubt)})
	if g.buried { // its tombstone has the time
		return
	}

	at, found := slices.BinarySearchFunc(a.Replaced, g.since, func(r catalog.ReplacedObjects, since catalog.Micros) int {
		return cmp.Compare(r.Since, since)
	})
	if !found {
		a.Replaced = slices.Insert(a.Replaced, at, catalog.ReplacedObjects{Since: g.since})
	}
	a.Replaced[at].Keys = append(a.Replaced[at].Keys, key)
}
