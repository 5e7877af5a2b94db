package seek

// Warnings for a table whose primary key or version is made of offsets. Package generation explains them.

import (
	"fmt"
	"slices"

	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/internal/generation"
)

// offsetTable is a table in which offsets identify rows or their versions.
type offsetTable struct {
	*catalog.Table
	use generation.Use
}

// generationWarnings explains what a seek does to the offsets that a table stores.
func (s *Server) generationWarnings(k *catalog.Connector, command catalog.Seek, o ingest.Options) (list []string) {
	view := s.System.Catalog.Snapshot()
	table, ok := view.Table(k.Table)
	versions, err := o.Host.SettingsVersions()
	if !ok || err != nil {
		return nil
	}
	t := offsetTable{table, versions.Each[len(versions.Each)-1].Settings.OffsetUse(table.Schema)}
	if t.use.Column() == "" {
		return nil
	}
	after := s.System.Catalog.GenerationsAfter(command)
	begins := func(l generation.Log) bool { return t.use.Of(l.Numbers) > 0 && !t.Generations.HasGeneration(l) }
	if i := slices.IndexFunc(after, begins); i >= 0 {
		list = append(list, t.beginningWarning(after[i]))
	}
	for _, m := range command.To {
		if t.hasEarlierLog(after, m) && s.mayReadCopies(k, command, m) {
			return append(list, fmt.Sprintf("the seek goes to records of topic %s that connector %s has not read there. If they are "+
				"copies of records that table %s has from another log, %s", m.Name, k.Name, t.Name, t.harmOfCopies()))
		}
	}
	return list
}

// beginningWarning explains the numbers of a new generation.
func (t offsetTable) beginningWarning(l generation.Log) string {
	const example = 42
	number := t.use.Of(l.Numbers)
	return fmt.Sprintf("%s, so topic %s begins generation %d: offset %d is stored as %d, above the offsets of earlier logs. "+
		"If records of an earlier log are read again from this one, %s",
		t.role(), l.Name, number, l.From+example, number*generation.Span+l.From+example, t.harmOfCopies())
}

// hasEarlierLog reports whether the table has records of another topic that may be the same as those of a move's.
func (t offsetTable) hasEarlierLog(logs generation.Logs, m catalog.Move) bool {
	return slices.ContainsFunc(logs, func(l generation.Log) bool { return l.Topic != m.Topic && (!t.use.ByName || l.Name == m.Name) })
}

// mayReadCopies reports whether a move goes below the table's position in a mirror, or below the offset at
// which the connector entered a log. Where neither is known, only a log's first record is suspect.
func (s *Server) mayReadCopies(k *catalog.Connector, command catalog.Seek, m catalog.Move) bool {
	if i := slices.IndexFunc(command.Copies, func(c catalog.Copy) bool { return c.Source(k.Name) == m.Source(k.Name) }); i >= 0 {
		return m.Next < command.Copies[i].Next
	}
	entered := m
	begun, started := s.System.Catalog.Begun(m.Source(k.Name))
	if !started {
		return !slices.ContainsFunc(command.Gaps, func(g catalog.Gap) bool { return g.Topic == m.Topic })
	}
	entered.Next = begun
	return len(k.Skips(m.Next, entered)) > 0
}

func (t offsetTable) role() string {
	if len(t.use.Key) > 0 {
		return fmt.Sprintf("column %s identifies the rows of table %s by offsets", t.use.Column(), t.Name)
	}
	return fmt.Sprintf("column %s orders the versions of table %s by offsets", t.use.Column(), t.Name)
}

func (t offsetTable) harmOfCopies() string {
	if len(t.use.Key) > 0 {
		return "they become second rows"
	}
	return "their rows can go back in time until the connector has caught up"
}
