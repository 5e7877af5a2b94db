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

// ColdDestination is a location of cold ranges, as of its last listing.
type ColdDestination struct {
	To     string `json:"to"`
	Listed string `json:"listed,omitempty"` // absent while the other fields are unknown

	// Garbage is what was replaced or dropped, and has not been deleted yet. It includes old versions.
	GarbageObjects       int64 `json:"garbage_objects"`
	GarbageBytes         int64 `json:"garbage_bytes"`
	OldestGarbageSeconds int64 `json:"oldest_garbage_seconds"`

	// Unknown objects belong to no tablet, and are never deleted.
	UnknownObjects int64 `json:"unknown_objects"`
	UnknownBytes   int64 `json:"unknown_bytes"`
}

// ColdSweep is the result of POST /api/v1/cold/sweep.
type ColdSweep struct {
	Destinations []ColdDestination `json:"destinations"`
	Unknown      []ColdObject      `json:"unknown,omitempty"`
}

// ColdObject is a name in cold storage. Its bytes include those of its old versions.
type ColdObject struct {
	Location string `json:"location"`
	Bytes    int64  `json:"bytes"`
}

// ColdForget is the result of POST /api/v1/cold/forget.
type ColdForget struct {
	Prefix    string `json:"prefix"`    // below which the cluster's objects stay
	Forgotten bool   `json:"forgotten"` // false for a dry run
}
