package configs

// Editions, with which a connector opts in to results that differ from a release's documented
// behavior.

import "nyala/configs/internal/yamldoc"

// NewestEdition is the edition that new connectors should use.
const NewestEdition = 2

func parseEdition(v yamldoc.Value) (int, error) {
	switch v.Text {
	case "1":
		return 1, nil
	case "2":
		return 2, nil
	}
	return 0, yamldoc.Got(v, "1 or 2")
}
