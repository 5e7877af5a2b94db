package connectors

// Schema evolution: proposes the table changes that a record needs.

import (
	"context"
	"errors"

	"nyala/connector/catalog"
	"nyala/store/schema"
)

// ChangeTable implements ingest.Host. Several owners may call it at once. The first
// one wins, and the others re-read their records under its version.
func (h *instanceHost) ChangeTable(ctx context.Context, connector string, version uint32, next *schema.Schema) error {
	ctx, cancel := context.WithTimeout(ctx, h.set.System.Timeout())
	defer cancel()
	for asked := false; ; {
		view := h.set.Catalog.Snapshot()
		if k, ok := view.Connector(connector); !ok || k.InForce().Version != version && k.Coming == nil {
			return nil
		}
		command, err := view.PlanEvolution(connector, version, next)
		if command != nil && !asked {
			asked = true
			if _, err = h.set.System.Propose(ctx, command); err == nil {
				h.set.Logger.Info("table follows a record", "connector", connector, "schema", next.Version, "columns", changedColumns(next))
			}
		}
		var no *catalog.RefusedError
		if lost := errors.As(err, &no) && (no.Code == catalog.Stale || no.Code == catalog.Conflict); err != nil && !lost {
			return err
		}
		select {
		case <-view.Superseded():
		case <-ctx.Done():
			return errors.New("not all tablets have its new columns yet")
		}
	}
}

// changedColumns lists the columns that the newest version of a schema adds or widens.
func changedColumns(s *schema.Schema) (list []string) {
	for _, c := range s.Columns {
		if c.Since == s.Version || c.EvolvedIn(s.Version) {
			list = append(list, c.Name+" "+c.FullTypeText())
		}
	}
	return list
}
