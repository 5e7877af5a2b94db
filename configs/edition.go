package configs

// Editions, with which a connector opts in to results that differ from a release's documented
// behavior.

// NewestEdition is the edition that new connectors should use.
const NewestEdition = 2

func parseEdition(v value) (int, error) {
	switch v.text {
	case "1":
		return 1, nil
	case "2":
		return 2, nil
	}
	return 0, got(v, "1 or 2")
}
