package api

// Rotating and revoking tokens.

// TokenChange is the response to a rotation or a revocation.
type TokenChange struct {
	Unconfirmed []string `json:"unconfirmed"` // nodes that apply it only when they catch up with the catalog
}
