package definition

// Revisions by create_tables, and what other revisions must keep of them.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
)

// Create adds elements of the tables section for a connector, unless a revision has followed that of
// decided. A rejection is of type configs.Faults.
func (s *Server) Create(ctx context.Context, decided *catalog.Snapshot, connector, tables string, dryRun bool) error {
	view := s.System.Catalog.Snapshot() // the fence needs the current tables
	running, last := s.At(view), decided.Definition.Newest()
	switch {
	case tables == "":
		return nil
	case view.Definition.Newest().Number != last.Number:
		return errors.New("the definition has changed")
	case view.Rebuild != nil || view.Restore != nil || running.Proposes:
		return errors.New("it waits for a rebuild, a restore, or an edit of the nodes' files")
	}
	_, text, err := s.plan(ctx, configs.Submission{Text: "tables:\n" + tables, Add: true}, running.Definition, view, nil)
	if err == nil && !dryRun {
		_, err = s.revise(system.ThroughElections(ctx), view, running.Definition,
			catalog.Revise{Revision: following(last, text, api.OriginCreate, "connector "+connector)})
	}
	return err
}

// onlyCreated reports whether create_tables made all revisions after a number. Those outdate no
// request, because every revision keeps their tables.
func onlyCreated(revisions []catalog.Revision, after uint64) bool {
	i := slices.IndexFunc(revisions, func(r catalog.Revision) bool { return r.Number == after+1 })
	return i >= 0 && !slices.ContainsFunc(revisions[i:], func(r catalog.Revision) bool { return r.Origin != api.OriginCreate })
}

// keepSkipped completes the skip_tables of a submitted file. Only a pulled file can remove a name,
// because undoRejections shows that its author has seen it.
func keepSkipped(file string, current, next *configs.Config, view *catalog.Snapshot) *configs.Config {
	var tables []string
	if _, pulled := pulledAt(file); !pulled {
		tables = current.Skipped()
	}
	for _, t := range next.Tables {
		if _, renames := view.ToRename(catalog.TableSpec{Name: t.Name, RenamedFrom: t.RenamedFrom}); renames {
			tables = append(tables, t.RenamedFrom)
		}
	}
	if slices.ContainsFunc(next.Creators, func(k configs.Connector) bool { return current.Creator(k.Name) == nil }) {
		for _, dropped := range view.DroppedConnectors {
			tables = append(tables, dropped.Table)
		}
	}
	return next.Skipping(tables...)
}

// creationRejections rejects a definition that would stop created tables.
func creationRejections(current, next *configs.Config) (list []configs.Rejection) {
	if tables := current.CreatedNotIn(next); len(tables) > 0 {
		list = append(list, reject(nil, "start from nyala config pull, use nyala apply --add, or first run nyala connector remove NAME",
			"it would stop %d tables that create_tables added, such as %s", len(tables), tables[0]))
	}
	return list
}

// outdatedSkips rejects a node's file that would let a dropped table return.
func outdatedSkips(current, file *configs.Config) []configs.Rejection {
	listed := file.Skipped()
	lacks := slices.DeleteFunc(file.Skipping(current.Skipped()...).Skipped(), func(t string) bool { return slices.Contains(listed, t) })
	if len(lacks) == 0 {
		return nil
	}
	return []configs.Rejection{reject(nil, "update the file from nyala config pull", "skip_tables lacks %s", strings.Join(lacks, ", "))}
}

// withKnownSource returns a copy of c in which a table names its source table, if only the catalog
// did. A drop must keep create_tables from adding that again under another name.
func withKnownSource(c *configs.Config, table string, view *catalog.Snapshot) *configs.Config {
	out := *c
	out.Tables = slices.Clone(c.Tables)
	if i := slices.IndexFunc(c.Tables, func(t configs.Table) bool { return t.Name == table }); i >= 0 {
		for _, k := range view.ConnectorsOf(table) {
			out.Tables[i].Source.Table = cmp.Or(out.Tables[i].Source.Table, k.Mirror.FirstTable())
		}
	}
	return &out
}

// recreationWarnings is purgeWarnings for the tables that create_tables may add because of a change.
func recreationWarnings(current, next *configs.Config, view *catalog.Snapshot) (list []string) {
	for _, k := range next.Creators {
		before := cmp.Or(current.Creator(k.Name), &configs.Connector{})
		unread, wasUnread := next.Unread(k), current.Unread(*before)
		tables := slices.DeleteFunc(slices.Clone(before.SkipTables), func(name string) bool { return slices.Contains(k.SkipTables, name) })
		for _, name := range slices.Clone(tables) {
			for _, d := range view.DroppedConnectors { // its table may have had another name
				if strings.HasPrefix(k.Name+"."+name+"_", d.Connector+"_") {
					tables = append(tables, d.Table)
				}
			}
		}
		for _, d := range view.DroppedConnectors {
			if k.MayCreate(d.Table) && !before.MayCreate(d.Table) {
				tables = append(tables, d.Table)
			}
		}
		added := func(topic string) bool { return unread(topic) != "" && (wasUnread == nil || wasUnread(topic) == "") }
		for _, o := range view.Connectors {
			if slices.ContainsFunc(o.Topics, added) {
				tables = append(tables, o.Table)
			}
		}
		slices.Sort(tables)
		for _, warning := range view.RereadWarnings(slices.Compact(tables)...) {
			list = append(list, "connector "+k.Name+" may create a table from old records, so "+warning)
		}
	}
	return list
}
