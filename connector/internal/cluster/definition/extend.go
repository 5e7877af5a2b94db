package definition

// The revision that a restore stores.

import (
	"context"
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
)

// Extend returns the command that adds the tables and connectors of more to the current definition.
func (s *Server) Extend(ctx context.Context, view *catalog.Snapshot, more *configs.Config) (c catalog.Revise, _ error) {
	base, err := s.base(ctx, view, true)
	if err != nil {
		return c, err
	}
	next := base.Config.WithTablesOf(more)
	text := next.StoredDefinition()
	stored, err := configs.ParseStoredDefinition(text)
	if err != nil {
		return c, fmt.Errorf("the backup's tables and connectors do not fit the cluster's: %w", err)
	}
	for _, k := range stored.Connectors {
		if !slices.ContainsFunc(next.Connectors, func(o configs.Connector) bool { return o.Name == k.Name }) {
			return c, fmt.Errorf("the topics_regex of connector %s would start to feed table %s: choose another name with --as",
				k.Name, k.Table)
		}
	}
	c = catalog.Revise{Online: true, Revision: following(view.Definition.Newest(), text, "", access.Name(ctx))}
	if base == s.At(view).File {
		c.Files = base.Digest
	}
	return c, nil
}
