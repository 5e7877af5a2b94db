package configs

// The key edition, which releases up to 0.7.0 have stored in definitions, and shown in all examples.

import "nyala/configs/internal/yamldoc"

// The key changes nothing in a new connector. In a connector that an earlier release has run without
// it, LastEdition only lets it continue if its keys could change (connector/control/old_keys.go).
//
// A stored definition keeps the key as it was written. Otherwise its text would differ from that of
// the nodes' files, or from what a node of 0.7.0 derives from the same file.
const LastEdition = 2

func parseEdition(v yamldoc.Value) (int, error) {
	switch v.Text {
	case "1":
		return 1, nil
	case "2":
		return LastEdition, nil
	}
	return 0, yamldoc.Problemf("got %s, but there are no editions", yamldoc.Quote(v.Text)).WithHint("remove this line")
}

// checkEdition must run after the keys are read.
func (c *connectorSettings) checkEdition() {
	if n := c.Node("edition"); c.Edition == 1 && n.At.File != storedName {
		c.Report(n.At, c.Object("edition"), yamldoc.Problemf("got 1, but there are no editions").
			WithHint("remove this line; a connector that has written rows keeps their keys, and nyala status says what to add"))
	}
	if c.Translated() {
		c.Edition = LastEdition
	}
}
