package catalog

// What the cluster knows about a destination of cold ranges: who owns it, what is garbage, and what is lost.

import (
	"fmt"
	"slices"
	"time"
)

// ColdStore is a destination that some table has used. It is never forgotten, because the tokens that the
// cluster has left there would then look like those of another cluster.
type ColdStore struct {
	To string `json:"to"`
	// Tokens are the cluster's recent claims, by ascending number. A claim is recorded here before it is
	// written to the destination. Disputed is set once the destination has a token that is not among them,
	// and only a forced claim resets it. Nothing is uploaded or deleted meanwhile.
	Tokens   []ColdToken `json:"tokens,omitempty"`
	Disputed bool        `json:"disputed,omitempty"`
	// Written is the last token that is known to have arrived. A location that lacks it is not the one with
	// the objects, as when a directory is not mounted. It is zero once the cluster has nothing there.
	Written ColdToken `json:"written,omitzero"`

	Tombstones []Tombstone `json:"tombstones,omitempty"` // oldest first
	// Listed is when the objects were last compared with the tablets, and Unknown what that left unexplained.
	Listed  Micros         `json:"listed,omitempty"`
	Unknown UnknownObjects `json:"unknown,omitzero"`
	// Lost has up to LostObjectsMax objects that a tablet needs, and that are missing or corrupt.
	Lost []LostObject `json:"lost,omitempty"`
}

// ColdToken is the content of the object owner/NUMBER. A cluster that was started from copied disks has
// the original's id, but draws other tokens.
type ColdToken struct {
	Number uint64 `json:"number"`
	Value  string `json:"value"`
}

// Tombstone proves that the objects of some tablets are garbage. That a tablet is not in the catalog proves
// nothing, because a recovery may have left an older catalog.
type Tombstone struct {
	ID        uint64        `json:"id"`                // the index of the command that left it
	Directory string        `json:"directory"`         // ColdDirectory.Name
	Tablets   []TabletID    `json:"tablets,omitempty"` // empty for the entire directory
	Table     string        `json:"table"`             // its name at the time
	Lineage   string        `json:"lineage"`           // as in Table.LineageIn
	At        Micros        `json:"at"`
	Grace     time.Duration `json:"grace"`
}

// UnknownObjects are those below the cluster's prefix that neither a tablet nor a tombstone explains.
type UnknownObjects struct {
	Count   int64  `json:"count"`
	Bytes   int64  `json:"bytes"`
	Example string `json:"example"`
}

// LostObject is an object that cannot be read.
type LostObject struct {
	Tablet   TabletID `json:"tablet"`
	Location string   `json:"location"`
	Problem  string   `json:"problem"` // such as "is missing"
}

const (
	// LostObjectsMax bounds ColdStore.Lost. Further objects are found once these are repaired.
	LostObjectsMax = 20
	// tokensMax bounds the claims of one number. They accumulate while the destination rejects writes.
	tokensMax = 256
	// tombstoneKept is how long a tombstone outlasts its grace, for uploads that were under way.
	tombstoneKept = 24 * time.Hour
)

// ClaimCold records a token before it is written. Its number follows that of the newest token at the
// destination, which must be the cluster's own, unless Force is set.
type ClaimCold struct {
	To    string    `json:"to"`
	Token ColdToken `json:"token"`
	Force bool      `json:"force,omitempty"` // an operator has declared this cluster the owner
}

// DisputeCold records that another cluster uses a destination.
type DisputeCold struct {
	To string `json:"to"`
	// Newest is ColdStore.NewestToken when the destination was read. If it is stale, nothing happens,
	// because a forced claim may have followed.
	Newest uint64 `json:"newest"`
}

// NoteCold records what was found at a destination.
type NoteCold struct {
	To     string       `json:"to"`
	Lost   []LostObject `json:"lost,omitempty"`
	Intact []string     `json:"intact,omitempty"` // lost objects that were repaired, or are no longer needed

	Written ColdToken `json:"written,omitzero"` // a claim that has arrived; the other fields must then be zero

	// A complete listing sets the following fields.
	Listed  Micros         `json:"listed,omitempty"`
	Unknown UnknownObjects `json:"unknown,omitzero"`
	Forget  []uint64       `json:"forget,omitempty"` // the ids of tombstones that are no longer needed
}

// Kind implements Command.
func (ClaimCold) Kind() Kind   { return KindClaimCold }
func (DisputeCold) Kind() Kind { return KindDisputeCold }
func (NoteCold) Kind() Kind    { return KindNoteCold }

func coldStoreTo(s *ColdStore) string { return s.To }

// ColdStore finds a destination.
func (s *Snapshot) ColdStore(to string) (*ColdStore, bool) {
	return find(s.ColdStores, to, coldStoreTo)
}

// ColdStoresInUse lists the destinations that have objects of this cluster, or are about to.
func (s *Snapshot) ColdStoresInUse() []*ColdStore {
	return slices.DeleteFunc(slices.Clone(s.ColdStores), func(store *ColdStore) bool { return !s.uses(store) })
}

func (s *Snapshot) uses(store *ColdStore) bool {
	restores := s.Restore != nil && slices.ContainsFunc(s.Restore.Tables, func(t Table) bool { return t.ColdDirectory.To == store.To })
	return restores || len(store.Tombstones) > 0 || len(s.TablesIn(store)) > 0
}

// TablesIn lists the tables that have a directory at a destination.
func (s *Snapshot) TablesIn(store *ColdStore) (list []*Table) {
	for _, t := range s.Tables {
		if t.ColdDirectory.To == store.To {
			list = append(list, t)
		}
	}
	return list
}

// putColdStore must be called on a copy returned by edit.
func (s *Snapshot) putColdStore(next *ColdStore) {
	s.ColdStores = put(slices.Clone(s.ColdStores), next, coldStoreTo)
}

// addColdStore records the destination of a table's directory, if it has one.
func (s *Snapshot) addColdStore(t *Table) {
	if _, known := s.ColdStore(t.ColdDirectory.To); !known && t.ColdDirectory.To != "" {
		s.putColdStore(&ColdStore{To: t.ColdDirectory.To})
	}
}

// editColdStore completes a command that changes one destination. edit gets a shallow copy.
func (c *change) editColdStore(to string, edit func(*ColdStore) (changed bool)) Result {
	old, ok := c.view().ColdStore(to)
	if !ok {
		return reject(Conflict, "no table has had cold ranges in %s", to)
	}
	next := *old
	if !edit(&next) {
		return c.unchanged()
	}
	c.edit().putColdStore(&next)
	return c.done()
}

// NewestToken returns the number of the cluster's last claim, or 0. That claim may not have been written.
func (s *ColdStore) NewestToken() uint64 {
	if len(s.Tokens) == 0 {
		return 0
	}
	return s.Tokens[len(s.Tokens)-1].Number
}

// Dispute explains why nothing is uploaded or deleted.
func (s *ColdStore) Dispute() error {
	return fmt.Errorf("another cluster with this cluster's id uses %s, so nothing is uploaded or deleted there", s.To)
}

func (cmd ClaimCold) apply(c *change) Result {
	switch old, ok := c.view().ColdStore(cmd.To); {
	case !ok:
	case old.Disputed && !cmd.Force:
		return reject(Conflict, "%v", old.Dispute())
	case cmd.Token.Number < old.NewestToken():
		return reject(Stale, "a later claim of %s is recorded", cmd.To)
	}
	return c.editColdStore(cmd.To, func(s *ColdStore) bool {
		// The previous number stays, because its token is the newest at the destination until this one arrives.
		s.Tokens = slices.DeleteFunc(slices.Clone(s.Tokens), func(t ColdToken) bool { return t.Number+1 < cmd.Token.Number })
		if first := slices.IndexFunc(s.Tokens, func(t ColdToken) bool { return t.Number == cmd.Token.Number }); first >= 0 &&
			len(s.Tokens)-first >= tokensMax {
			s.Tokens = slices.Delete(s.Tokens, first, first+1)
		}
		s.Tokens, s.Disputed = append(s.Tokens, cmd.Token), false
		if cmd.Force {
			s.Written = ColdToken{}
		}
		return true
	})
}

func (cmd DisputeCold) apply(c *change) Result {
	return c.editColdStore(cmd.To, func(s *ColdStore) bool {
		changed := !s.Disputed && s.NewestToken() == cmd.Newest
		s.Disputed = s.Disputed || changed
		return changed
	})
}

func (cmd NoteCold) apply(c *change) Result {
	return c.editColdStore(cmd.To, func(s *ColdStore) bool {
		if cmd.Written != (ColdToken{}) {
			isCurrent := slices.Contains(s.Tokens, cmd.Written) && cmd.Written.Number >= s.Written.Number
			s.Written = cmd.Written
			return isCurrent
		}
		before := s.Lost
		s.Lost = without(s.Lost, func(o LostObject) bool { return slices.Contains(cmd.Intact, o.Location) })
		if len(before) == LostObjectsMax && len(s.Lost) < len(before) {
			s.Listed = 0 // there may be more
		}
		for _, lost := range cmd.Lost {
			known := slices.ContainsFunc(s.Lost, func(o LostObject) bool { return o.Location == lost.Location })
			if !known && len(s.Lost) < LostObjectsMax {
				s.Lost = append(slices.Clip(s.Lost), lost)
			}
		}
		if cmd.Listed == 0 {
			return !slices.Equal(before, s.Lost)
		}
		s.Listed, s.Unknown = min(cmd.Listed, c.now), cmd.Unknown
		s.Tombstones = without(s.Tombstones, func(t Tombstone) bool { return slices.Contains(cmd.Forget, t.ID) })
		if !c.view().uses(s) { // the prefix may be deleted now, and be used again later
			s.Written = ColdToken{}
		}
		return true
	})
}

// without returns a copy of list that lacks the selected elements. It is nil if it is empty, as after a reload.
func without[T any](list []T, selected func(T) bool) (rest []T) {
	for _, e := range list {
		if !selected(e) {
			rest = append(rest, e)
		}
	}
	return rest
}

// buryTablets leaves a tombstone for tablets that are dropped. Even one without a permit may have objects,
// from an upload that was not recorded.
func (c *change) buryTablets(t *Table, ids []TabletID) {
	if t.ColdDirectory.To == "" {
		return
	}
	c.editColdStore(t.ColdDirectory.To, func(s *ColdStore) bool {
		s.Tombstones = slices.Clone(s.Tombstones)
		if last := len(s.Tombstones) - 1; last >= 0 && s.Tombstones[last].ID == c.index && s.Tombstones[last].Tablets != nil &&
			s.Tombstones[last].Directory == t.ColdDirectory.Name {
			s.Tombstones[last].Tablets = slices.Concat(s.Tombstones[last].Tablets, ids)
		} else {
			s.Tombstones = append(s.Tombstones, c.tombstoneOf(t, ids))
		}
		return true
	})
}

// buryDirectory leaves a tombstone for all objects of a table.
func (c *change) buryDirectory(t *Table) {
	if t.ColdDirectory.To == "" {
		return
	}
	c.editColdStore(t.ColdDirectory.To, func(s *ColdStore) bool {
		covered := func(o Tombstone) bool { return o.ID == c.index && o.Directory == t.ColdDirectory.Name }
		s.Tombstones = append(without(s.Tombstones, covered), c.tombstoneOf(t, nil))
		return true
	})
}

func (c *change) tombstoneOf(t *Table, ids []TabletID) Tombstone {
	return Tombstone{
		ID: c.index, Directory: t.ColdDirectory.Name, Tablets: ids, Table: t.Name, Lineage: t.LineageIn(c.view().Cluster), At: c.now,
		Grace: t.ColdDirectory.Grace,
	}
}

// Covers reports whether the tombstone is for a tablet's objects in a directory.
func (t Tombstone) Covers(directory string, id TabletID) bool {
	return t.Directory == directory && (len(t.Tablets) == 0 || slices.Contains(t.Tablets, id))
}

// IsDue reports whether the objects may be deleted. Like retention, it distrusts a clock that is ahead.
func (t Tombstone) IsDue(at Times) bool { return t.age(at) >= t.Grace }

// IsSpent reports whether the tombstone may be forgotten, once its objects are deleted.
func (t Tombstone) IsSpent(at Times) bool { return t.age(at)-t.Grace >= tombstoneKept }

func (t Tombstone) age(at Times) time.Duration {
	now := at.Timestamp
	if now-at.Retention > min(RetentionGrace, Micros(t.Grace.Microseconds())) {
		now = at.Retention
	}
	return time.Duration(now-t.At) * time.Microsecond
}

// ListEvery returns the interval between two listings of a destination: the shortest grace, but at most a day.
func (s *Snapshot) ListEvery(store *ColdStore) time.Duration {
	every := 24 * time.Hour
	for _, t := range s.TablesIn(store) {
		every = min(every, t.ColdDirectory.Grace)
	}
	for _, t := range store.Tombstones {
		every = min(every, t.Grace)
	}
	return every
}

// coldStores prints the destinations.
func (p *printer) coldStores(list []*ColdStore) {
	for _, s := range list {
		p.line("cold store %s: claim %d, disputed %t, listed %s, %d unknown objects", s.To, s.NewestToken(), s.Disputed, s.Listed.text(),
			s.Unknown.Count)
		for _, t := range s.Tombstones {
			tablets := "all"
			if len(t.Tablets) > 0 {
				tablets = fmt.Sprint(t.Tablets)
			}
			p.line("  tombstone of %s in %s since %s: tablets %s", t.Table, t.Directory, t.At.text(), tablets)
		}
		for _, o := range s.Lost {
			p.line("  %s %s", o.Location, o.Problem)
		}
	}
}
