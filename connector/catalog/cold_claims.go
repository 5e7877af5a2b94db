package catalog

// Which cluster owns the objects at a destination of cold ranges. Package cold has the protocol.

import (
	"fmt"
	"slices"
	"strings"
)

// ColdToken is the first line of the object owner/NUMBER. A cluster that was started from copied disks has
// the original's id, but draws other tokens.
type ColdToken struct {
	Number uint64 `json:"number"`
	Value  string `json:"value"`
}

// tokensMax bounds the claims of one number. They accumulate while the destination rejects writes.
const tokensMax = 256

// ColdSite is where a cluster has run. The disks of a copy have all that the original's have, so only this
// tells the two apart. It is immutable.
type ColdSite struct {
	Addresses []string `json:"addresses"` // the peer addresses of its nodes, sorted
	// Directory is set for a cluster of one node, whose address is often 127.0.0.1. It names the data
	// directory and its machine.
	Directory string `json:"directory,omitempty"`
	At        Micros `json:"at"` // when the cluster was alive there
}

// String describes the site for the status.
func (s *ColdSite) String() string {
	const named = 3
	text := strings.Join(s.Addresses[:min(named, len(s.Addresses))], ", ")
	if len(s.Addresses) > named {
		text += fmt.Sprintf(" and %d more", len(s.Addresses)-named)
	}
	if s.Directory != "" {
		text += " (" + s.Directory + ")"
	}
	return text
}

// Overlaps reports whether two sites have a node in common.
func (s *ColdSite) Overlaps(o *ColdSite) bool {
	if s.Directory != "" && o.Directory != "" && s.Directory != o.Directory {
		return false
	}
	return slices.ContainsFunc(s.Addresses, func(address string) bool { return slices.Contains(o.Addresses, address) })
}

// ClaimCold records a token before it is written. Its number follows that of the newest token at the
// destination, which must be the cluster's own, unless Force is set.
type ClaimCold struct {
	To    string    `json:"to"`
	Token ColdToken `json:"token"`
	Force bool      `json:"force,omitempty"` // the cluster takes the destination over

	// These fields need featureColdAccounts.
	Site    *ColdSite `json:"site,omitempty"`
	Foreign bool      `json:"foreign,omitempty"` // a forced claim follows a token that the cluster does not know
}

// DisputeCold records that another cluster uses a destination.
type DisputeCold struct {
	To string `json:"to"`
	// Newest is ColdStore.NewestToken when the destination was read. If it is stale, nothing happens,
	// because a forced claim may have followed.
	Newest uint64    `json:"newest"`
	Other  *ColdSite `json:"other,omitempty"` // nil if unknown; it needs featureColdAccounts
}

// YieldCold records that another cluster with the same id was the first to claim a destination. Nothing
// happens if this cluster has claimed it too.
type YieldCold struct {
	To    string   `json:"to"`
	Owner ColdSite `json:"owner"`
}

// AskCold records a question for signs of life before it is written.
type AskCold struct {
	To       string `json:"to"`
	Question string `json:"question"`
}

// NoteColdCopy records that a copy of the cluster is running at other addresses.
type NoteColdCopy struct {
	To   string   `json:"to"`
	Copy ColdSite `json:"copy"`
}

// Kind implements Command.
func (ClaimCold) Kind() Kind    { return KindClaimCold }
func (DisputeCold) Kind() Kind  { return KindDisputeCold }
func (YieldCold) Kind() Kind    { return KindYieldCold }
func (AskCold) Kind() Kind      { return KindAskCold }
func (NoteColdCopy) Kind() Kind { return KindNoteColdCopy }

// NewestToken returns the number of the cluster's last claim, or 0. That claim may not have been written.
func (s *ColdStore) NewestToken() uint64 {
	if len(s.Tokens) == 0 {
		return 0
	}
	return s.Tokens[len(s.Tokens)-1].Number
}

// IsUnclaimed reports whether the cluster has no claim of the destination, and knows of none.
func (s *ColdStore) IsUnclaimed() bool { return s.Home == nil && len(s.Tokens) == 0 && !s.Disputed }

// Dispute explains why nothing is uploaded or deleted.
func (s *ColdStore) Dispute() error {
	return fmt.Errorf("another cluster with this cluster's id uses %s, so nothing is uploaded or deleted there", s.To)
}

func (cmd ClaimCold) apply(c *change) Result {
	switch old, ok := c.view().ColdStore(cmd.To); {
	case cmd.Site != nil && !c.view().Supports(featureColdAccounts):
		return needsFeature("a claim with addresses", featureColdAccounts)
	case !ok:
	case old.Disputed && !cmd.Force:
		return reject(Conflict, "%v", old.Dispute())
	case cmd.Token.Number < old.NewestToken():
		return reject(Stale, "a later claim of %s is recorded", cmd.To)
	}
	return c.editColdStore(cmd.To, func(s *ColdStore) bool {
		if cmd.Force {
			cmd.takeOver(c, s)
		}
		if cmd.Site != nil {
			s.Home = cmd.Site
		}

		// The previous number stays, because its token is the newest at the destination until this one arrives.
		s.Tokens = slices.DeleteFunc(slices.Clone(s.Tokens), func(t ColdToken) bool { return t.Number+1 < cmd.Token.Number })
		if first := slices.IndexFunc(s.Tokens, func(t ColdToken) bool { return t.Number == cmd.Token.Number }); first >= 0 &&
			len(s.Tokens)-first >= tokensMax {
			s.Tokens = slices.Delete(s.Tokens, first, first+1)
		}
		s.Tokens = append(s.Tokens, cmd.Token)
		return true
	})
}

func (cmd ClaimCold) takeOver(c *change, s *ColdStore) {
	// A dispute has stopped the other side's uploads, and has had them marked. What was replaced since then is
	// this cluster's own garbage.
	wereMarked := s.Disputed && s.Diverged != 0
	if cmd.Foreign && !wereMarked {
		c.diverge(s)
	}
	if s.Home != nil && cmd.Site != nil && !s.Home.Overlaps(cmd.Site) {
		s.MovedFrom = s.Home
	}
	s.Disputed, s.Other = false, nil
	s.Written = ColdToken{}
	s.Listed = 0
}

func (cmd DisputeCold) apply(c *change) Result {
	if cmd.Other != nil && !c.view().Supports(featureColdAccounts) {
		return needsFeature("a dispute with addresses", featureColdAccounts)
	}
	return c.editColdStore(cmd.To, func(s *ColdStore) bool {
		if s.Disputed || s.NewestToken() != cmd.Newest {
			return false
		}
		s.Disputed, s.Other = true, cmd.Other
		s.Recovered = false
		c.diverge(s)
		return true
	})
}

func (cmd YieldCold) apply(c *change) Result {
	return c.editColdStore(cmd.To, func(s *ColdStore) bool {
		if !s.IsUnclaimed() {
			return false
		}
		s.Home = &cmd.Owner
		return true
	})
}

func (cmd AskCold) apply(c *change) Result {
	return c.editColdStore(cmd.To, func(s *ColdStore) bool {
		s.Asked = cmd.Question
		return true
	})
}

func (cmd NoteColdCopy) apply(c *change) Result {
	return c.editColdStore(cmd.To, func(s *ColdStore) bool {
		cmd.Copy.At = c.now // the copy's clock may be wrong
		s.Other = &cmd.Copy
		return !s.Disputed // a dispute keeps its rival
	})
}
