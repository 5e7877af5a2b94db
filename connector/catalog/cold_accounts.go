package catalog

// What the listings of a destination have found besides the objects that are in use.

import (
	"cmp"
	"slices"
)

// ColdAccount describes the objects in one table's directory that no replica needs. It names an object by a
// key, which is a short hash of its name.
type ColdAccount struct {
	Directory string `json:"directory"` // ColdDirectory.Name

	// Strays are the objects of another history, such as the one that a recovery has given up. Once a tablet's
	// log has passed their index, they look like its replaced objects. So they must be remembered.
	Strays []string `json:"strays,omitempty"`
	// Unmarked are the tablets whose strays are not known yet, because none of their replicas has answered.
	Unmarked []TabletID `json:"unmarked,omitempty"`

	Replaced []ReplacedObjects `json:"replaced,omitempty"` // oldest first
	Garbage  ColdGarbage       `json:"garbage,omitzero"`   // the replaced objects, and those under tombstones
	Versions ColdGarbage       `json:"versions,omitzero"`  // garbage of which the bucket keeps only old versions
}

// ReplacedObjects are those that one listing was the first to find replaced. Their grace starts then.
type ReplacedObjects struct {
	Since Micros   `json:"since"`
	Keys  []string `json:"keys"`
}

// ColdGarbage sums up objects that await their deletion.
type ColdGarbage struct {
	Objects int64  `json:"objects"`
	Bytes   int64  `json:"bytes"`
	Since   Micros `json:"since"`             // when the oldest became garbage
	Due     Micros `json:"due"`               // when the first grace ends
	Problem string `json:"problem,omitempty"` // why an object has stayed beyond its grace
}

// Add includes other garbage in the sum.
func (g *ColdGarbage) Add(o ColdGarbage) {
	if o.Objects == 0 {
		return
	}
	if g.Objects == 0 {
		g.Since, g.Due = o.Since, o.Due
	}
	g.Objects += o.Objects
	g.Bytes += o.Bytes
	g.Since, g.Due = min(g.Since, o.Since), min(g.Due, o.Due)
	g.Problem = cmp.Or(g.Problem, o.Problem)
}

// AccountCold replaces the accounts of the directories that were listed.
type AccountCold struct {
	To string `json:"to"`
	// Diverged and Accounted are those of the ColdStore by which the objects were judged. If either is stale,
	// the command is rejected, because it may lack strays.
	Diverged  uint64 `json:"diverged,omitempty"`
	Accounted uint64 `json:"accounted,omitempty"`

	Directories    []string      `json:"directories,omitempty"` // empty for the entire destination
	Accounts       []ColdAccount `json:"accounts,omitempty"`
	VersionsHidden string        `json:"versionsHidden,omitempty"`
}

// Kind implements Command.
func (AccountCold) Kind() Kind { return KindAccountCold }

func (cmd AccountCold) apply(c *change) Result {
	if old, ok := c.view().ColdStore(cmd.To); ok && (old.Diverged != cmd.Diverged || old.Accounted != cmd.Accounted) {
		return reject(Stale, "the history of %s has changed since it was listed", cmd.To)
	}
	return c.editColdStore(cmd.To, func(s *ColdStore) bool {
		isEntire := len(cmd.Directories) == 0
		wasListed := func(a ColdAccount) bool { return isEntire || slices.Contains(cmd.Directories, a.Directory) }
		s.Accounts = append(without(s.Accounts, wasListed), cmd.Accounts...)
		slices.SortStableFunc(s.Accounts, func(a, b ColdAccount) int { return cmp.Compare(a.Directory, b.Directory) })

		s.VersionsHidden = cmd.VersionsHidden
		if isEntire {
			s.Accounted = s.Diverged
		}
		return true
	})
}

// diverge makes the next listing mark each object as a stray that is neither in use nor known as garbage. It
// reports whether it has changed s.
func (c *change) diverge(s *ColdStore) bool {
	if !c.view().Supports(featureColdAccounts) {
		return false
	}
	s.Diverged = c.index
	s.Listed = 0
	return true
}

// AwaitsMarks reports whether the destination may have strays that no account has yet.
func (s *ColdStore) AwaitsMarks() bool { return s.Diverged != s.Accounted }

// Garbage returns the sums of the destination's accounts.
func (s *ColdStore) Garbage() (objects, versions ColdGarbage) {
	for _, a := range s.Accounts {
		objects.Add(a.Garbage)
		versions.Add(a.Versions)
	}
	return objects, versions
}
