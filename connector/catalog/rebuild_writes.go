package catalog

// Direct writes during a rebuild, and their pause for its swap.

import "fmt"

// WritePause is the state of the direct writes to a table whose rebuild accepts them. They go to the
// old table, and the passes copy them. The final pass must find all that were or will be acknowledged:
//
//  1. Paused is set. From then on no named write begins, and no view admits a put. That command takes
//     a table id, so that PutFloor is above the epoch of every put that was admitted before.
//  2. The named writes that have begun are finished. Otherwise a retry after the swap would be applied
//     again, because the new table's ledgers do not know them.
//  3. The rebuild fences the awake tablets with PutFloor. Those created or woken later start with it.
//  4. It chooses the timestamp of the final pass.
//
// The pause ends with the rebuild, or with ResumeWrites. No step relies on a clock.
type WritePause struct {
	Paused bool `json:"paused,omitempty"`
	// Resumed counts the pauses that ResumeWrites has ended. It also tells each pause from the earlier ones.
	Resumed int `json:"resumed,omitempty"`
	// Closing is set before the final pass writes what no other pass may follow, such as delete markers.
	Closing bool `json:"closing,omitempty"`
}

// resumesMax bounds WritePause.Resumed. A rebuild whose final pass is always slow would otherwise never end.
const resumesMax = 3

// MayResume reports whether ResumeWrites would end the pause.
func (p WritePause) MayResume() bool { return p.Paused && !p.Closing && p.Resumed < resumesMax }

// ResumeWrites ends a pause that lasts too long. The node of a waiting request proposes it, so it needs
// neither the rebuild's job nor the new tablets. A final pass continues as an ordinary one.
type ResumeWrites struct {
	New     TableID `json:"new"`
	Resumed int     `json:"resumed"` // as in the pause, so that a late duplicate ends no later one
}

// Kind implements Command.
func (ResumeWrites) Kind() Kind { return KindResumeWrites }

func (cmd ResumeWrites) apply(c *change) Result {
	r := c.view().Rebuild
	if r == nil || r.New != cmd.New || r.Pass.Writes.Resumed != cmd.Resumed || !r.Pass.Writes.MayResume() {
		return c.unchanged()
	}
	next := *r
	next.Pass.Writes = WritePause{Resumed: cmd.Resumed + 1}
	next.Pass.AfterCut, next.Pass.Final = false, false
	c.edit().Rebuild = &next
	return c.done()
}

// PausesWrites reports whether a table's direct writes wait for the swap of its rebuild.
func (s *Snapshot) PausesWrites(table TableID) bool {
	return s.Rebuild != nil && s.Rebuild.Old == table && s.Rebuild.Pass.Writes.Paused
}

// copiesWrites reports whether a table has a rebuild that accepts direct writes.
func (s *Snapshot) copiesWrites(table TableID) bool {
	return s.Rebuild != nil && s.Rebuild.Old == table && s.Rebuild.AcceptsWrites
}

// AwaitedWrite describes an unfinished direct write for which the rebuild must wait, or returns "". Its
// retry after the swap would be applied again.
//
// While writes continue, some are always in progress. So until they pause, it considers only those that
// have lasted for an entire pass. Pausing the others for such a write would be in vain.
func (s *Snapshot) AwaitedWrite() string {
	r := s.Rebuild
	t, _ := s.TableByID(r.Old)
	continues := r.AcceptsWrites && !r.Pass.Writes.Paused
	for _, w := range t.Writers {
		last, unfinished := w.Unfinished()
		outlastsPass := r.Pass.Checked != 0 && Micros(last.First) < r.Pass.At // its offsets start at the time it began
		if unfinished && (!continues || outlastsPass) {
			return fmt.Sprintf("sequence %d of source %s is unfinished: send it again, or run nyala job cancel '%s-%s'",
				last.Sequence, w.Name, JobWrite, WriteKey(t, w))
		}
	}
	return ""
}

// writeInTheWay returns why a direct write keeps the rebuild from advancing to a pass, or "".
func (s *Snapshot) writeInTheWay(to Pass) string {
	switch r := s.Rebuild; {
	case r.AcceptsWrites && to.Final && !r.Pass.Writes.Paused:
		return fmt.Sprintf("the direct writes of table %s are not paused", r.Spec.Name)
	case r.AcceptsWrites && to.Final, !r.AcceptsWrites && to.Cut && s.Supports(featureUnfinishedWrites):
		return s.AwaitedWrite()
	}
	return ""
}
