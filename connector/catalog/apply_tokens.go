package catalog

// Rotated and revoked tokens. The tokens files say which tokens exist and what they may do. The
// catalog says which of a token's secrets are valid, so that no copy of a file revives one.

import (
	"cmp"
	"slices"
	"time"
)

// TokenSecret is a secret of a token that was rotated or revoked. It is never removed.
type TokenSecret struct {
	ID    string `json:"id"`              // the hash of the secret's hash
	Token string `json:"token"`           // the ID of its token's first secret
	Ended bool   `json:"ended,omitempty"` // whatever a node's clock says
	Until Micros `json:"until,omitempty"` // the end of its overlap with a later secret, or 0
}

func secretID(s *TokenSecret) string { return s.ID }

// TokenSecret returns what is known of a secret. An unknown one is the first of its token, and valid.
func (s *Snapshot) TokenSecret(id string) TokenSecret {
	if known, ok := find(s.TokenSecrets, id, secretID); ok {
		return *known
	}
	return TokenSecret{ID: id, Token: id}
}

// TokenRevoked reports whether all secrets of a secret's token have ended.
func (s *Snapshot) TokenRevoked(id string) bool {
	own := s.TokenSecret(id)
	return own.Ended && !slices.ContainsFunc(s.TokenSecrets, func(o *TokenSecret) bool { return o.Token == own.Token && !o.Ended })
}

// ReplaceToken ends all secrets of a token after Overlap, and adds the secret Next. Without Next it
// revokes the token. It is idempotent.
type ReplaceToken struct {
	ID      string        `json:"id"` // of any of its secrets
	Next    string        `json:"next,omitempty"`
	Overlap time.Duration `json:"overlap,omitempty"`
}

// Kind implements Command.
func (ReplaceToken) Kind() Kind { return KindReplaceToken }

func (cmd ReplaceToken) apply(c *change) Result {
	view := c.view()
	old := view.TokenSecret(cmd.ID)
	revoked := view.TokenRevoked(cmd.ID)
	next, used := find(view.TokenSecrets, cmd.Next, secretID)
	switch {
	case cmd.ID == "" || cmd.Overlap < 0 || (cmd.Overlap > 0 && cmd.Next == ""):
		return reject(Malformed, "want the id of a token, and an overlap only with a new secret")
	case revoked && cmd.Next == "", used && next.Token == old.Token && !next.Ended && next.Until == 0:
		return c.unchanged()
	case revoked:
		return reject(Conflict, "the token is revoked: create a new one")
	case used || cmd.Next == cmd.ID:
		return reject(Conflict, "the new secret has been used before")
	}
	all := put(slices.Clone(view.TokenSecrets), &old, secretID)
	until := c.now + Micros(cmd.Overlap.Microseconds())
	for i, s := range all {
		if s.Token == old.Token {
			all[i] = &TokenSecret{s.ID, s.Token, s.Ended || cmd.Overlap == 0, min(cmp.Or(s.Until, until), until)}
		}
	}
	if cmd.Next != "" {
		all = put(all, &TokenSecret{ID: cmd.Next, Token: old.Token}, secretID)
	}
	c.edit().TokenSecrets = all
	return c.done()
}
