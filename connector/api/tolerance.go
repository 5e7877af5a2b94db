package api

// What a cluster can lose.

// Tolerance is what a cluster can lose right now, in the worst case, while the catalog and every
// tablet keep their quorums. Nodes and Zones are alternatives. Replicas that do not work count as lost.
type Tolerance struct {
	Nodes int    `json:"nodes"`
	Zones int    `json:"zones"` // entire racks; 0 if a voter's node has no rack
	Text  string `json:"text"`  // such as "any one zone" or "no node"
	// LimitedBy is "the catalog" or a table, such as "table events", if Nodes is 0.
	LimitedBy string `json:"limited_by,omitempty"`
}
