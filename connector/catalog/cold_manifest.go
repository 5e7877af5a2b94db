package catalog

// Which state of a tablet its manifest in cold storage describes.

// ManifestMark identifies a state of a sleeping tablet. Nothing changes its rows or files without a new Close.
type ManifestMark struct {
	Closed uint64 `json:"closed"` // as in Content
	Schema uint32 `json:"schema"` // the version of the table's schema, which changes without waking it
}

// ManifestDue returns the mark for which a tablet needs a new manifest, or false if it needs none now.
func (t *Table) ManifestDue(tablet *Tablet) (ManifestMark, bool) {
	if tablet.Offloaded == nil || tablet.Asleep == nil {
		return ManifestMark{}, false
	}
	mark := ManifestMark{tablet.Asleep.Closed, t.Schema.Version}
	return mark, mark != tablet.Manifest
}

// NoteManifest records that a tablet's manifest was written.
type NoteManifest struct {
	Tablet TabletID     `json:"tablet"`
	Mark   ManifestMark `json:"mark"`
}

// Kind implements Command.
func (NoteManifest) Kind() Kind { return KindNoteManifest }

// apply also accepts an older mark. That manifest may have replaced a newer one, and is then due again.
func (cmd NoteManifest) apply(c *change) Result {
	t, ok := c.view().Tablet(cmd.Tablet)
	if !ok || t.Offloaded == nil || t.Manifest == cmd.Mark {
		return c.unchanged()
	}
	next := *t
	next.Manifest = cmd.Mark
	return c.withTablet(&next)
}
