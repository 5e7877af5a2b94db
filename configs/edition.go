package configs

// Editions: how a connector opts in to results that differ from those that a release documented.

// NewestEdition is the edition that new connectors should have.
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
