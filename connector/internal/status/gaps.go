package status

// Reasons and notes for records that Kafka deleted where no partition stops for them.

import (
	"slices"
	"time"

	"github.com/dustin/go-humanize/english"

	"nyala/connector/catalog"
	"nyala/ingest"
)

// lossShown is how long the status notes such a loss.
const lossShown = 24 * time.Hour

// reportLosses reports the recent losses of a connector, and all of its current pause. The latter are
// unhealthy, because a longer pause may lose more.
func (s *Builder) reportLosses(k *catalog.Connector) {
	var topics []string
	var lost, lostInPause int64
	for _, g := range k.Gaps {
		inPause := k.Desired != catalog.Running && g.At >= k.Since
		recent := time.Since(time.UnixMicro(int64(g.At))) < lossShown
		if g.Reason != catalog.DeletedReason && g.Reason != ingest.GapExpired || !inPause && !recent {
			continue
		}
		topics, lost = append(topics, g.Name), lost+g.Next-g.First
		if inPause {
			lostInPause += g.Next - g.First
		}
	}
	slices.Sort(topics)
	names := shorten(slices.Compact(topics))
	switch {
	case lostInPause > 0:
		s.UnhealthyOf(OfConnector(k.Name),
			"connector %s has lost unread records during its pause, because topic %s was deleted or recreated: "+
				"see nyala gaps, and run nyala connector resume %[1]s", k.Name, names)
	case lost > 0:
		s.WarnOf(OfConnector(k.Name),
			"connector %s has lost records of topic %s, which Kafka deleted before they were read: see nyala gaps", k.Name, names)
	case len(topics) > 0:
		s.WarnOf(OfConnector(k.Name),
			"connector %s may have lost records, because topic %s was deleted or recreated while it was not being read: "+
				"see nyala gaps", k.Name, names)
	}
}

// noteLostRows notes the rows that a table has recently given up.
func (s *Builder) noteLostRows(t *catalog.Table) {
	hasRecent := func(isTablet, reordered bool) bool {
		return slices.ContainsFunc(s.View.OwnLosses(t), func(l catalog.Loss) bool {
			return l.IsTablet() == isTablet && l.Reordered == reordered && s.Since(l.At) < lossShown
		})
	}
	if hasRecent(false, false) {
		s.WarnOf(OfTable(t.Name), "table %s has given up %s, whose objects in cold storage were lost: see nyala gaps", t.Name,
			english.Plural(int(t.LostRows()), "row", ""))
	}
	if hasRecent(true, false) {
		s.WarnOf(OfTable(t.Name), "table %s may lack rows of %s that had no replica left: see nyala gaps, and %s", t.Name,
			english.Plural(t.LostTablets(), "tablet", ""), ReplacedRunbook)
	}
	if hasRecent(true, true) {
		s.WarnOf(OfTable(t.Name), "table %s may have the values of older records in %s, because of a refill from several partitions: "+
			"unless each key has always stayed in one partition, read the topics into a new table with a version_column; see %s",
			t.Name, english.Plural(t.ReorderedTablets(), "tablet", ""), ReplacedRunbook)
	}
}
