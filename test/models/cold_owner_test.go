package models

import "testing"

// ownerState models a cluster whose disks are copied at any moment, and the cluster that is started
// from that copy. Both have the same id and use the same bucket. They also have the same addresses,
// because a copy at other addresses writes no claim at all. The copy drops the table, so all that
// the original needs is garbage to it.
//
// A cluster claims the bucket hourly, and before it deletes. It lists the owner objects, records a
// random token in its catalog, and creates the next owner object with that token. It may crash
// between any two steps, and its request may then still arrive.
//
// It would be simpler to let the first claim win, but that may be the copy's. Nothing on the disks
// tells the two apart. So the loser marks the bucket as disputed, which stops both, and a process
// deletes nothing until it has run for two hours. The model assumes that the original finishes one
// claim in that time. If it does not, the copy cannot be told from a cluster that has moved.
type ownerState struct {
	clusters [2]claimant
	copied   bool
	tokens   int8 // how many were drawn; each token is the next number
	heard    bool // the original has finished a claim that it began after the copy
	waited   bool // the copy has run for two hours

	// The bucket.
	newest   ownerObject
	disputed bool
	content  int8 // of the original's next rowset: 0 before its upload, or 1 plus the last uploader
	deleted  bool // the copy has deleted the table's objects
}

const (
	originalCluster = 0
	copiedCluster   = 1
	ownerTokens     = 4
)

// ownerObject is the object owner/number. Object 0 has token 0.
type ownerObject struct{ number, token int8 }

type claimant struct {
	// Its catalog, which is what the copy inherits.
	tokens  numbers
	stopped bool

	claim claim
	late  ownerObject // the request of a claim that was given up
	owns  bool        // its last claim succeeded
}

// claim is a claim in progress. The zero value means that there is none.
type claim struct {
	ownerObject      // the token is 0 until the catalog has recorded it
	counts      bool // it began after the copy was made, or in the copy, after the wait
}

// ownerRules has a switch to break each rule of the protocol.
type ownerRules struct {
	noWait        bool // a process deletes as soon as it has claimed the bucket
	noDispute     bool // a cluster that finds a foreign token only stops itself
	oldClaim      bool // a claim from before the end of the wait allows deletions
	overwrite     bool // an owner object is written although it exists
	lastTokenOnly bool // the catalog remembers only the last token, and that of the newest object
	noHash        bool // an object's name does not include the hash of its content
	originalDown  bool // the original does not run while the copy waits
}

func (r ownerRules) start() ownerState {
	return ownerState{clusters: [2]claimant{{tokens: 1 << 0}}}
}

func (r ownerRules) next(s ownerState, visit func(ownerState, step)) {
	r.claims(s, originalCluster, visit)
	if !s.copied {
		c := s
		c.copied, c.clusters[copiedCluster] = true, claimant{tokens: s.clusters[originalCluster].tokens}
		visit(c, step{format: "cluster 1 starts from a copy of the disks of cluster 0"})
		return
	}
	r.claims(s, copiedCluster, visit)
	if !s.waited && (s.heard || r.originalDown) {
		c := s
		c.waited = true
		visit(c, step{format: "cluster 1 has run for two hours"})
	}
	if r.oldClaim && s.waited && s.clusters[copiedCluster].owns {
		c := s
		c.deleted = true
		visit(c, step{format: "cluster 1 deletes the table's objects"})
	}
	// Both clusters write a rowset at the same log index. If the rows are the same, so are the
	// objects, and an upload changes nothing. Otherwise only the hash keeps the names apart.
	if s.content == 0 && !s.clusters[originalCluster].stopped {
		c := s
		c.content = 1 + originalCluster
		visit(c, step{format: "cluster 0 offloads its next rowset"})
	}
	if s.content != 0 && r.noHash && !s.clusters[copiedCluster].stopped {
		c := s
		c.content = 1 + copiedCluster
		visit(c, step{format: "cluster 1 uploads other rows under the same name"})
	}
}

// claims visits the next steps of the claims of cluster i.
func (r ownerRules) claims(s ownerState, i int8, visit func(ownerState, step)) {
	now := s.clusters[i]
	if now.late != (ownerObject{}) {
		c := s
		c.clusters[i].late = ownerObject{}
		r.create(&c, now.late)
		visit(c, step{"bucket: the late request of cluster %d for owner/%d arrives", i, now.late.number})
	}
	c := s
	cluster := &c.clusters[i]
	switch {
	case now.stopped:
	case now.claim == claim{} && (s.disputed || !now.tokens.has(s.newest.token)):
		cluster.stopped, cluster.owns, c.disputed = true, false, !r.noDispute
		c.heard = s.heard || i == originalCluster
		visit(c, step{"cluster %d finds a foreign token or a dispute, and stops", i, 0})
	case now.claim == claim{}:
		cluster.claim = claim{ownerObject{number: s.newest.number + 1}, i == originalCluster && s.copied || s.waited}
		visit(c, step{"cluster %d finds that owner/%d is its own", i, s.newest.number})
	case now.claim.token == 0 && s.tokens < ownerTokens:
		c.tokens++
		if r.lastTokenOnly {
			cluster.tokens &= 1 << s.newest.token
		}
		cluster.tokens, cluster.claim.token = cluster.tokens|1<<c.tokens, c.tokens
		visit(c, step{"cluster %d records token %d", i, c.tokens})
	case now.claim.token != 0:
		r.finish(s, i, visit)
		cluster.claim, cluster.late = claim{}, now.claim.ownerObject
		visit(c, step{"cluster %d crashes, or its request times out", i, 0})
	}
}

// finish visits the outcome of a claim whose request is answered. A claim that fails starts again.
func (r ownerRules) finish(s ownerState, i int8, visit func(ownerState, step)) {
	cluster := &s.clusters[i]
	made := cluster.claim
	cluster.claim = claim{}
	cluster.owns = r.create(&s, made.ownerObject)
	switch {
	case !cluster.owns:
		visit(s, step{"cluster %d finds that owner/%d exists", i, made.number})
	case i == copiedCluster && (made.counts || r.noWait):
		s.deleted = true
		visit(s, step{"cluster %d creates owner/%d, and deletes the table's objects", i, made.number})
	default:
		s.heard = s.heard || i == originalCluster && made.counts
		visit(s, step{"cluster %d creates owner/%d", i, made.number})
	}
}

// create is PutNew.
func (r ownerRules) create(s *ownerState, o ownerObject) bool {
	if o.number <= s.newest.number && !r.overwrite {
		return false
	}
	if o.number >= s.newest.number {
		s.newest = o
	}
	return true
}

func (r ownerRules) fault(s ownerState) string {
	switch {
	case s.deleted:
		return "the copy has deleted what the original needs"
	case s.content == 1+copiedCluster:
		return "the copy has overwritten what the original needs"
	case !s.copied && s.clusters[originalCluster].stopped:
		return "a cluster that was never copied has stopped"
	}
	return ""
}

func TestColdOwner(t *testing.T) { mustHold(t, ownerRules{}) }

func TestColdOwnerNeedsEveryRule(t *testing.T) {
	for _, c := range []struct {
		without, fault string
		rules          ownerRules
	}{
		{"a process waits before it deletes", "deleted", ownerRules{noWait: true}},
		{"the loser of a claim stops the winner too", "deleted", ownerRules{noDispute: true}},
		{"a deletion needs a claim from after the wait", "deleted", ownerRules{oldClaim: true}},
		{"an owner object is created only once", "deleted", ownerRules{overwrite: true}},
		{"the catalog keeps the tokens that may still arrive", "never copied", ownerRules{lastTokenOnly: true}},
		{"a name includes the hash", "overwritten", ownerRules{noHash: true}},
		{"the original runs while the copy waits", "deleted", ownerRules{originalDown: true}},
	} {
		t.Run(c.without, func(t *testing.T) { mustBreak(t, c.rules, c.fault) })
	}
}
