package seek

// Where each partition of a copy continues.

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/offsets"
)

const searchesAtOnce = 8

// findAll searches each partition of a topic for the tail of the original's partition with that number.
func (m *mirror) findAll(ctx context.Context, o original, partitions []ingest.Log) ([]ingest.Match, error) {
	matches := make([]ingest.Match, len(partitions))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(searchesAtOnce)
	for i, p := range partitions {
		if tail := o.checkpoints[p.Source.Partition].Mark.Tail; tail.Latest > 0 || !tail.Empty() {
			g.Go(func() (err error) {
				matches[i], err = m.logs.Find(ctx, p, tail)
				// A topic to which the connector returns has records of its own (warnOfUnread).
				if ends := matches[i].Ends; err == nil && len(ends) == 1 && !m.connector.Topic(p.Source.Topic).Moved {
					matches[i].Surplus, err = m.logs.Surplus(ctx, p, tail, ends[0]+1)
				}
				return err
			})
		}
	}
	return matches, g.Wait()
}

// judge turns the search of one partition into a position or a doubt.
func (m *mirror) judge(original string, at ingest.Checkpoint, p ingest.Log, match ingest.Match) {
	key, tail := partitionOf(p), at.Mark.Tail
	_, isCompacted := m.compacted[p.Topic]
	switch {
	case tail.Empty() && (at.Next == 0 || p.Empty()): // completePartition starts it at its first offset
	case tail.Empty() && tail.Latest > 0:
		m.doubts[key] = doubt{estimate: match.Since, why: fmt.Sprintf("no records of %s:%d are known to look for, because Kafka had "+
			"deleted all that were read", original, key.number)}
	case tail.Empty():
		m.doubts[key] = doubt{estimate: -1, why: fmt.Sprintf("no records of %s:%d are known to look for, as in a backup of release "+
			"0.5.0 or older", original, key.number)}
	case len(match.Ends) == 0 && match.Alike >= 0 && isCompacted: // elsewhere, a mirror that lags has an equal record
		m.doubts[key] = doubt{estimate: match.Alike + 1, why: fmt.Sprintf("%s has the last stored record of %s:%d, but not those before "+
			"it. Compaction may have removed them", key, original, key.number)}
	case len(match.Ends) == 0:
		m.doubts[key] = doubt{estimate: match.Since, lacks: tail, why: fmt.Sprintf("%s lacks the last stored "+
			"records of %s:%d, which end at %s. The mirror may not have copied them yet, or have deleted or changed them",
			key, original, key.number, timeText(tail.Newer.Time))}
	case len(match.Ends) > 1:
		m.doubts[key] = doubt{estimate: match.Ends[len(match.Ends)-1] + 1, why: fmt.Sprintf("%s has the last stored records several "+
			"times, ending at the offsets %s. A mirror repeats records when it restarts", key, joinOffsets(match.Ends))}
	case match.Newer >= 0 && match.Newer < match.Ends[0]:
		m.doubts[key] = doubt{estimate: match.Ends[0] + 1, why: fmt.Sprintf("%s has a record at offset %d that is newer than all stored "+
			"ones, but precedes them. Producers wrote there before the mirror had finished, and a seek to after the stored records skips "+
			"what they wrote", key, match.Newer)}
	case match.Surplus > 0:
		m.doubts[key] = doubt{estimate: match.Ends[0] + 1, why: fmt.Sprintf("%s has at least %d more records before the last stored one "+
			"than were read. Either producers wrote there before the mirror had finished, and a seek to after the stored records skips "+
			"what they wrote, or the mirror has copied aborted records", key, match.Surplus)}
	default:
		tail.Last = match.Ends[0]
		m.found[key] = catalog.Copy{Position: positionIn(p, tail.Last+1), Tail: tail}
		m.warnOfUnread(at, p)
	}
}

// warnOfUnread covers a failback to a topic that has its own records, followed by those of the mirror.
// Records that were never mirrored lie between the two.
func (m *mirror) warnOfUnread(at ingest.Checkpoint, p ingest.Log) {
	own, returns := m.catalog.Checkpoint(p.Source)
	begun, _ := m.catalog.Begun(at.Source)
	returns = returns && m.connector.Topic(p.Source.Topic).Moved
	if extra := m.found[partitionOf(p)].Next - own - (at.Next - begun); returns && extra > 0 {
		m.warnings = append(m.warnings, fmt.Sprintf("the seek passes %d more offsets of %s than were read from its copy. They follow "+
			"offset %d, and are either records that the mirror copied back, or records that never reached the mirror and are not in "+
			"the table", extra, partitionOf(p), own))
	}
}

// completePartition covers what the connector has read from the partition itself, and a partition whose
// records are all new.
func (m *mirror) completePartition(ctx context.Context, p ingest.Log) error {
	key := partitionOf(p)
	if _, doubtful := m.doubts[key]; doubtful {
		return nil
	}
	own, mark, begun := m.catalog.Mark(p.Source)
	found, isCopy := m.found[key]
	switch {
	case isCopy && (!begun || own <= found.Next):
	case !begun:
		m.found[key] = catalog.Copy{Position: positionIn(p, p.First)}
	case own <= p.First || p.Empty(): // it skips no record
		m.found[key] = catalog.Copy{Position: positionIn(p, min(own, p.Next))}
	case mark.Tail.Empty():
		return m.returnWithoutTail(ctx, p, own)
	default: // the mirror had lagged behind the connector. The topic may since have lost those records.
		match, err := m.logs.Find(ctx, p, mark.Tail)
		if err != nil {
			return err
		}
		if slices.Contains(match.Ends, mark.Tail.Last) {
			m.found[key] = catalog.Copy{Position: positionIn(p, min(own, p.Next)), Tail: mark.Tail}
			return nil
		}
		delete(m.found, key)
		m.doubts[key] = doubt{estimate: max(match.Since, found.Next),
			why: fmt.Sprintf("%s has lost the last records that were stored from it, which end at %s", key, timeText(mark.Tail.Newer.Time))}
	}
	return nil
}

// returnWithoutTail covers a failback to a checkpoint whose last records are unknown. If Kafka has lost
// those, new records have their offsets, and nothing shows it. So the checkpoint is certain only if it
// skips no record, as when only the markers of transactions precede it.
func (m *mirror) returnWithoutTail(ctx context.Context, p ingest.Log, own int64) error {
	key, skips := partitionOf(p), false
	found, isCopy := m.found[key]
	err := m.logs.Stretches(ctx, p, max(p.First, found.Next), func(_ offsets.Stretch, next int64) bool {
		skips = next <= own
		return false
	})
	if err != nil {
		return err
	}
	if !skips {
		m.found[key] = catalog.Copy{Position: positionIn(p, min(own, p.Next))}
		return nil
	}
	d := doubt{estimate: -1, why: fmt.Sprintf("%s ends before offset %d, so it has lost records that were stored from it", key, own)}
	if own <= p.Next {
		d.why = fmt.Sprintf("it is unknown whether %s still has the records that were stored from it, because none are known to look "+
			"for. If Kafka has lost none, --to %[1]s:%d is exact", key, own)
	}
	if isCopy {
		d.estimate = found.Next
	}
	delete(m.found, key)
	m.doubts[key] = d
	return nil
}

// findLateCopy covers a partition that lacked the last stored records when the connector moved there. If
// the mirror has begun to copy them since, the partition continues after them.
func (m *mirror) findLateCopy(ctx context.Context, p ingest.Log) error {
	tail, lags := m.connector.LaggingTail(p.Source)
	if !lags {
		return nil
	}
	next, _ := m.catalog.Checkpoint(p.Source)
	unread := p
	unread.First = max(p.First, next)
	var first offsets.Stretch
	err := m.logs.Stretches(ctx, p, unread.First, func(all offsets.Stretch, _ int64) bool {
		first = all
		return false
	})
	if err != nil || first.Records == 0 || first.Time > tail.Until() {
		return err
	}
	match, err := m.logs.Find(ctx, p, tail)
	if err == nil && (len(match.Ends) == 0 || match.Ends[0] < next) { // that search may have ended among newer records
		match, err = m.logs.Find(ctx, unread, tail)
	}
	if err == nil {
		m.judge(p.Topic, ingest.Checkpoint{Next: next, Mark: offsets.Mark{Tail: tail}}, p, match)
	}
	if d, doubtful := m.doubts[partitionOf(p)]; doubtful { // an estimate that stopped again would never get further
		d.lacks = offsets.Tail{}
		m.doubts[partitionOf(p)] = d
	}
	return err
}

func partitionOf(p ingest.Log) partition { return partition{p.Topic, p.Source.Partition} }

func positionIn(p ingest.Log, next int64) catalog.Position {
	return catalog.Position{Topic: p.Source.Topic, Partition: p.Source.Partition, Next: next}
}
