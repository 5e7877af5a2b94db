package definition

// The definition according to the catalog alone.

import (
	"fmt"

	"nyala/configs"
	"nyala/connector/catalog"
)

// Stored returns the definition of the newest revision, whatever the node's file says. It is empty
// if there is no revision yet.
func Stored(view *catalog.Snapshot) (*configs.Config, error) {
	newest := view.Definition.Newest()
	if newest.Number == 0 {
		return &configs.Config{}, nil
	}
	c, err := configs.ParseStoredDefinition(newest.Text)
	if err != nil {
		return nil, fmt.Errorf("definition: revision %d: %w", newest.Number, err)
	}
	return c, nil
}
