package catalog

// The cluster's definition and its revisions.

import "slices"

// Limits of the history, which is part of every state file. Apply enforces them, so they are part
// of the format.
const (
	revisionsKept   = 100
	olderTextsBytes = 512 << 10 // all texts but the newest; older revisions keep only their summaries
)

// Definition is the history of the tables, connectors and exports that operators have requested.
// The catalog does not interpret it: the leader plans the commands that bring it into force.
type Definition struct {
	Revisions []Revision `json:"revisions,omitempty"` // oldest first
	// Online is set by the first revision that did not come from the nodes' files, and never reset.
	// Only nodes of format 6 read it: they run their own files until then.
	Online bool `json:"online,omitempty"`
	// Files is the digest of the last definition on which the nodes' files and the catalog agreed.
	Files string `json:"files,omitempty"`
	// Ahead tells nodes of format 6 that Files is not the digest of the newest revision.
	Ahead bool `json:"ahead,omitempty"`
	// Format is the data format in which the definition last changed, or 0 before format 7.
	Format int `json:"format,omitempty"`
}

// Revision is one version of the definition.
type Revision struct {
	Number  uint64 `json:"number"` // from 1
	Time    Micros `json:"time"`   // set by Apply
	Author  string `json:"author,omitempty"`
	Origin  string `json:"origin"`         // files, apply or drop
	Summary string `json:"summary"`        // what changed
	Text    string `json:"text,omitempty"` // contains secrets; "" if it was too large to keep
	// Source is a digest of who applied which file, or "" if that is unknown.
	Source string `json:"source,omitempty"`
}

// Newest returns the newest revision. Its number is 0 if there is none.
func (d Definition) Newest() Revision {
	if len(d.Revisions) == 0 {
		return Revision{}
	}
	return d.Revisions[len(d.Revisions)-1]
}

// Revise adds a revision, if its number follows the newest one's.
type Revise struct {
	Revision Revision `json:"revision"`
	Online   bool     `json:"online,omitempty"` // the nodes' files do not have it
	Files    string   `json:"files,omitempty"`  // the new Definition.Files; "" keeps it
	// Drop is a table to drop in the same step. Two steps would let a crash leave a table that
	// nothing feeds, or let the leader recreate it.
	Drop string `json:"drop,omitempty"`
	// Renames are applied in the same step, for the same reason. They exclude Drop.
	Renames []Rename `json:"renames,omitempty"`
}

// MatchFiles records that the nodes' files have the definition of a revision, if that is the newest.
type MatchFiles struct {
	Revision uint64 `json:"revision"`
	Files    string `json:"files"`
}

// Kind implements Command.
func (Revise) Kind() Kind     { return KindRevise }
func (MatchFiles) Kind() Kind { return KindMatchFiles }

func (cmd Revise) apply(c *change) Result {
	definition := c.view().Definition
	newest := definition.Newest()

	// The catalog sets a revision's time, so a duplicate differs from the stored revision only in
	// that. It is recognized before the check of the number, which would reject it.
	next := cmd.Revision
	next.Time = newest.Time
	switch {
	case next.Text == "":
		return reject(Malformed, "revision %d has no text", next.Number)
	case next.Source != "" && !c.view().Supports(featureRevisionSource):
		return needsFeature("the source of a revision", featureRevisionSource)
	case next == newest:
		return c.unchanged()
	case next.Number != newest.Number+1:
		return reject(Stale, "the definition has changed in the meantime, to revision %d: run the command again", newest.Number)
	}

	// The drop or the renames may still be rejected, so the revision is stored after them.
	if cmd.Drop != "" {
		if dropped := (DropTable{Table: cmd.Drop}).apply(c); dropped.Err() != nil {
			return dropped
		}
	} else if renamed := c.renameAll(cmd.Renames); renamed.Err() != nil {
		return renamed
	}

	next.Time = c.now
	definition.Revisions = append(trimmed(definition.Revisions), next)
	definition.Online = definition.Online || cmd.Online
	definition.Ahead = cmd.Online
	if cmd.Files != "" {
		definition.Files = cmd.Files
	}
	return c.withDefinition(definition)
}

// withDefinition completes a command that changed the definition.
func (c *change) withDefinition(d Definition) Result {
	s := c.edit()
	if s.Supports(featureDefaultReplicas) {
		d.Format = s.Format
	}
	s.Definition = d
	return c.done()
}

// trimmed returns a copy of the revisions that are kept when another is added.
func trimmed(revisions []Revision) []Revision {
	kept := slices.Clone(revisions[max(0, len(revisions)-revisionsKept+1):])
	bytes := 0
	for i, r := range slices.Backward(kept) {
		bytes += len(r.Text)
		if bytes > olderTextsBytes {
			kept[i].Text = ""
		}
	}
	return kept
}

func (cmd MatchFiles) apply(c *change) Result {
	d := c.view().Definition
	if cmd.Revision == 0 || cmd.Revision != d.Newest().Number {
		return reject(Stale, "revision %d is not the newest", cmd.Revision)
	}
	if !d.Ahead && d.Files == cmd.Files && (d.Format != 0 || !c.view().Supports(featureDefaultReplicas)) {
		return c.unchanged()
	}
	d.Files, d.Ahead = cmd.Files, false
	return c.withDefinition(d)
}

// revision prints a revision without its text.
func (p *printer) revision(r Revision) {
	p.line("revision %d from %s, %d bytes: %s", r.Number, r.Origin, len(r.Text), r.Summary)
}
