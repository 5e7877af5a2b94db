package configs

// Reads what becomes of a record that empties the table.

import "strings"

// OnTruncate says what to do with a truncation in a change stream. Without it, one is applied if its
// partition is the table's only source. Else the partition waits.
type OnTruncate string

// The values of OnTruncate.
const (
	TruncateApply OnTruncate = "apply"
	TruncateSkip  OnTruncate = "skip"
)

func (c *connectorSettings) readOnTruncate() {
	if !strings.HasPrefix(string(c.Format), "debezium-") {
		c.notOfFormat("on_truncate")
		return
	}
	c.OnTruncate = optional(c.section, "on_truncate", "", choice(TruncateApply, TruncateSkip)).value
}
