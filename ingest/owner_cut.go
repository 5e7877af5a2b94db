package ingest

// Owners of a paused connector, which finish the records below its cut and no others.

import "nyala/offsets"

// stopsAtCut reports whether an offset is beyond the cut of a paused connector, and then stops the
// owner. If it waited instead, its queue would hold memory that other partitions need to reach
// their cuts.
func (w *worker) stopsAtCut(offset int64) bool {
	if !w.paused {
		return false
	}
	cut := w.versions.Each[len(w.versions.Each)-1].From[w.source]
	if offset < cut {
		return false
	}
	w.passEmpty(cut)
	w.stop()
	w.session.command(command{kind: pausePartition, owner: w.owner})
	w.stoppedBy.Store(w.versions)
	return true
}

// passEmpty decides the offsets from the position up to next, which have no records.
func (w *worker) passEmpty(next int64) {
	if w.position < next && w.begin() {
		c := &chunk{owner: w.owner, span: offsets.Range{First: w.position, Next: next}}
		c.pending.Store(1)
		w.markQueued(c)
		w.advance(c, nil)
		c.release(true)
	}
}

// restartStopped restarts the owners that stopped at a cut that no longer applies, or for a copy
// that has been read.
func (s *session) restartStopped() {
	now, err := s.options.Host.SettingsVersions()
	if err != nil {
		return
	}
	for _, o := range s.all() {
		if by := o.stoppedBy.Load(); by != nil && (!now.Paused || now.Version != by.Version) {
			o.requestRestart()
		}
		if o.awaitsCopy.Load() && o.precedingTopic() == "" {
			s.connector.notice(awaitingCopy(o.topic), "")
			o.requestRestart()
		}
	}
}

// keepsCommit reports whether an owner must not overwrite the group's commit, because it has read
// nothing and its connector is paused. A seek may be about to use that commit.
func (o *owner) keepsCommit(next int64) bool {
	now, err := o.session.options.Host.SettingsVersions()
	return err == nil && now.Paused && next == o.start && o.committedOffset() < 0
}
