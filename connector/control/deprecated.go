package control

// Names of earlier releases. See docs/internals/compatibility.md.

import (
	"encoding/json"

	"nyala/connector/catalog"
	"nyala/ingest/decode"
)

// FilesBehind returns "".
//
// Deprecated: nodes run the catalog's revision, so their columns cannot differ.
func (Nodes) FilesBehind(*catalog.Table) string { return "" }

// HistoryWait returns "".
//
// Deprecated: nodes run the catalog's revision, so a new history waits for none of them.
func (Nodes) HistoryWait(*catalog.Table) string { return "" }

// RetainWait returns "".
//
// Deprecated: nodes run the catalog's revision, so a new retention waits for none of them.
func (Nodes) RetainWait(*catalog.Table) string { return "" }

// NeedsFormatJobs reports whether settings need data format 7.
//
// Deprecated: a node is not ready below that format.
func NeedsFormatJobs(text string) bool {
	var s settings
	return json.Unmarshal([]byte(text), &s) == nil && s.oldestRules() >= decode.FourthRules
}
