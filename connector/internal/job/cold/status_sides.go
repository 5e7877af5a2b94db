package cold

// What the status says to each of two clusters with the same id.

import (
	"fmt"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/status"
)

const sidesRunbook = status.ColdRunbook + "#two-clusters-with-the-same-id"

func (s *Service) checkSides(b *status.Builder, known *catalog.ColdStore) {
	switch {
	case known.Disputed:
		b.Report(status.Finding{
			Cause: status.Cause{Kind: causeDisputed, Subject: known.To}, Text: fmt.Sprint(known.Dispute(), "; ", describeSide(known)),
			Remedy: "stop the cluster that you do not keep, if there is another one, and run nyala unsafe claim-cold " +
				"on the one that stays",
			Runbook: sidesRunbook,
		})
	case s.isElsewhere(b.View, known):
		b.Report(status.Finding{
			Cause: status.Cause{Kind: causeCopied, Subject: known.To},
			Text: fmt.Sprintf("%s, which claimed them at %s; so it uploads and deletes nothing there, and the original may delete "+
				"objects that it reads", s.describeCopy(b.View, known), timeText(known.Home.At)),
			Remedy: "leave a copy as it is; only if the cluster has moved, and the old nodes will never run again, " +
				"run nyala unsafe claim-cold",
			Runbook: sidesRunbook,
		})
	case known.Recovered:
		b.Warn("the cluster was recovered, and deletes nothing in %s until the lost nodes have had a minute to object", known.To)
	case known.Other != nil && between(known.Other.At, b.Times.Timestamp) < copyNotedFor:
		b.Warn("this cluster is the original, and a copy of it at %s also uses %s; the copy uploads and deletes nothing (%s)",
			known.Other, known.To, sidesRunbook)
	}
}

// isShared reports whether another cluster with this id may have the better right to a destination. What this
// cluster knows about the objects there is then no reason to change them.
func (s *Service) isShared(view *catalog.Snapshot, known *catalog.ColdStore) bool {
	return known.Disputed || known.Recovered || s.isElsewhere(view, known)
}

// describeSide says which of the two clusters in a dispute this one is, as far as their addresses tell.
func describeSide(known *catalog.ColdStore) string {
	switch other := known.Other; {
	case other == nil || known.Home == nil:
		return "its addresses are unknown, and it may also be this cluster before it returned to an older state"
	case known.MovedFrom != nil && known.MovedFrom.Overlaps(other):
		return fmt.Sprintf("this is the copy or the moved cluster, which has claimed the objects, and the original has started again at %s",
			other)
	case !known.Home.Overlaps(other):
		return fmt.Sprintf("this is the original, and a copy or the moved cluster at %s has claimed the objects at %s", other,
			timeText(other.At))
	}
	return fmt.Sprintf("it had the same addresses at %s, so it is in another network, or it is this cluster before it returned to "+
		"an older state", timeText(known.Other.At))
}

func timeText(at catalog.Micros) string { return time.UnixMicro(int64(at)).UTC().Format(time.RFC3339) }
