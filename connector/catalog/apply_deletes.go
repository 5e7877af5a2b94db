package catalog

// What deletes by condition leave in the catalog, so that verification can explain missing rows.

import (
	"slices"

	"nyala/offsets"
)

// deleteWriter is the Writer that counts the rows of deletes by condition.
const deleteWriter = "nyala delete"

// NoteDeletes announces that rows of a table, or dead letters, are about to be deleted.
type NoteDeletes struct {
	Table   TableID      `json:"table"`
	Rows    int64        `json:"rows,omitempty"`
	Letters []Checkpoint `json:"letters,omitempty"` // for each source, an offset above the dead letters
	// Others counts the rows that stay in the table, but lose the claim that they were replayed with.
	Others int64 `json:"others,omitempty"`
}

// Kind implements Command.
func (NoteDeletes) Kind() Kind { return KindNoteDeletes }

func (cmd NoteDeletes) apply(c *change) Result {
	t, rejected := c.deletable(cmd.Table)
	if t == nil {
		return rejected
	}
	for _, l := range cmd.Letters {
		if k, ok := c.view().Connector(l.Source.Connector); ok && l.Next > c.view().LettersDeletedBelow(l.Source) {
			next := *k
			others := slices.DeleteFunc(slices.Clone(k.DeletedLetters), func(p Position) bool { return p.source(k.Name) == l.Source })
			next.DeletedLetters = append(others, Position{l.Source.Topic, l.Source.Partition, l.Next})
			c.withConnector(&next)
		}
	}
	if cmd.Rows <= 0 {
		return c.done()
	}
	w := t.Writer(deleteWriter)
	w.Deleted += cmd.Rows + cmd.Others
	w.Written += cmd.Others
	next := t.withWriter(w)
	p := t.Provenance
	p.Deleted = max(p.Deleted, c.now)
	c.setProvenance(next, p)
	return c.withTable(next)
}

// deletable returns a table whose rows may be deleted now, or nil and the rejection.
func (c *change) deletable(id TableID) (*Table, Result) {
	t, ok := c.view().TableByID(id)
	switch busy := c.view().Conflict(JobDelete, id); {
	case !ok:
		return nil, reject(TableNotFound, "there is no table with id %d", id)
	case busy != "":
		return nil, reject(Conflict, "%s", busy)
	default:
		return t, Result{}
	}
}

// LettersDeletedBelow returns the offset below which a source's dead letters may have been deleted.
func (s *Snapshot) LettersDeletedBelow(source offsets.Source) int64 {
	if k, ok := s.Connector(source.Connector); ok {
		for _, p := range k.DeletedLetters {
			if p.source(k.Name) == source {
				return p.Next
			}
		}
	}
	return 0
}
