package api

// JSON types for cold ranges, whose files are in object storage.

// Cold is a table's range.cold. The durations are written as in the configuration.
type Cold struct {
	After string `json:"after,omitempty"` // how long after its end a range moves
	To    string `json:"to,omitempty"`
	Grace string `json:"grace,omitempty"`
	None  bool   `json:"none,omitempty"` // the files return to the local disks
}

// ColdClaim is the result of POST /api/v1/cold/claim.
type ColdClaim struct {
	Claimed []string `json:"claimed,omitempty"` // the destinations that this cluster now owns
}
