package status

// Keys that differ as text, and are the same number.

import (
	"fmt"

	"nyala/connector/api"
)

// mixedKeyFinding is only a note, because the producer may mean the same row by both spellings.
func (m *mergedConnector) mixedKeyFinding() Finding {
	return Finding{Cause: Cause{CauseMixedKeys, m.Name}, Severity: api.SeverityOK,
		Text: fmt.Sprintf(`connector %s: key column %s gets numbers with and without leading zeros, and keys such as "007" and "7" are `+
			"the same row", m.Name, m.recent.MixedKey),
		Remedy: "if they are different things, read the topic into a new table in which that column is a string"}
}
