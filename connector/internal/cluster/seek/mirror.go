package seek

// Moves to a mirror: which topic is the copy of which, and where each partition continues.

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/position"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
)

const searchesAtOnce = 8

// mirror finds a connector's checkpoints in the topics that it reads now.
type mirror struct {
	catalog   *catalog.Catalog
	connector *catalog.Connector
	logs      *ingest.Logs
	renamed   map[string]string // the request's map

	// Written by search.
	left     []offsets.TopicID          // the topics that have a copy, or need none
	copyOf   map[offsets.TopicID]string // the name of each original's copy
	found    map[partition]catalog.Copy
	doubts   map[partition]doubt // the partitions that are not in found
	uncopied []string            // the originals for which no copy was found
	fresh    []string            // the topics that are no copy, and were never read
	warnings []string
}

// doubt is why the position in a partition is unknown, and the best estimate.
type doubt struct {
	why      string
	estimate int64
}

// original is a topic that the connector has read, and no longer finds.
type original struct {
	catalog.KnownTopic
	checkpoints map[int32]ingest.Checkpoint
}

// latest returns the highest timestamp that was stored from the topic.
func (o original) latest() (millis int64) {
	for _, at := range o.checkpoints {
		millis = max(millis, at.Mark.Tail.Latest)
	}
	return millis
}

// search fills in the results. It fails only if Kafka does, or if the topics cannot be paired.
func (m *mirror) search(ctx context.Context) error {
	m.copyOf, m.found, m.doubts = map[offsets.TopicID]string{}, map[partition]catalog.Copy{}, map[partition]doubt{}
	originals, open := m.originals(), m.openTopics()
	if err := m.checkMap(originals, open); err != nil {
		return err
	}
	for _, o := range originals {
		if err := m.pair(ctx, o, open); err != nil {
			return err
		}
	}
	copies := slices.Collect(maps.Values(m.copyOf))
	for _, name := range slices.Sorted(maps.Keys(open)) {
		for _, p := range open[name] {
			if err := m.completePartition(ctx, p); err != nil {
				return err
			}
		}
		if !slices.Contains(copies, name) && !m.connector.Topic(open[name][0].Source.Topic).Moved {
			m.fresh = append(m.fresh, name)
		}
	}
	return nil
}

// originals lists the topics to leave. Of several with the same name, only the one that was read last
// can have a copy that matters.
func (m *mirror) originals() (list []original) {
	at, _ := m.catalog.Cut(m.connector.Name)
	for _, p := range at {
		t := m.connector.Topic(p.Topic)
		if t.Moved || slices.ContainsFunc(m.logs.Partitions, func(l ingest.Log) bool { return l.Source.Topic == t.ID }) {
			continue
		}
		if len(list) == 0 || list[len(list)-1].ID != t.ID {
			list = append(list, original{t, map[int32]ingest.Checkpoint{}})
		}
		source := p.Source(m.connector.Name)
		next, mark, _ := m.catalog.Mark(source)
		list[len(list)-1].checkpoints[p.Partition] = ingest.Checkpoint{Source: source, Next: next, Mark: mark}
	}
	all := slices.Clone(list)
	list = slices.DeleteFunc(list, func(o original) bool {
		return o.Deleted && slices.ContainsFunc(all, func(newer original) bool {
			return newer.Name == o.Name && (!newer.Deleted || newer.latest() > o.latest())
		})
	})
	slices.SortFunc(list, func(a, b original) int { return cmp.Compare(a.Name, b.Name) })
	return list
}

// openTopics returns the partitions of the topics that the connector is not reading yet, by name.
func (m *mirror) openTopics() map[string][]ingest.Log {
	all, open := map[string][]ingest.Log{}, map[string][]ingest.Log{}
	for _, p := range m.logs.Partitions {
		all[p.Topic] = append(all[p.Topic], p)
	}
	for _, p := range m.logs.Partitions {
		if _, begun := m.catalog.Checkpoint(p.Source); !begun || m.connector.Topic(p.Source.Topic).Moved {
			open[p.Topic] = all[p.Topic]
		}
	}
	return open
}

func (m *mirror) checkMap(originals []original, open map[string][]ingest.Log) error {
	for _, old := range slices.Sorted(maps.Keys(m.renamed)) {
		if !slices.ContainsFunc(originals, func(o original) bool { return o.Name == old }) {
			return web.Errorf(http.StatusBadRequest, "source_not_found",
				"connector %s has no checkpoints in a topic %q that it could leave: it has never read that topic, or still reads it",
				m.connector.Name, old)
		}
		if open[m.renamed[old]] == nil {
			return web.Errorf(http.StatusBadRequest, "source_not_found",
				"topic %q is not among the new topics of connector %s: it must exist, and match the connector's topics or topics_regex",
				m.renamed[old], m.connector.Name)
		}
	}
	return nil
}

// candidates lists the topics that may be the copy of an original, most likely first.
func (m *mirror) candidates(o original, open map[string][]ingest.Log) (names []string) {
	likelihood := func(name string) int {
		switch {
		case name == m.renamed[o.Name]:
			return 4
		case strings.HasSuffix(name, "."+o.Name), strings.HasSuffix(o.Name, "."+name):
			return 3
		case name == o.Name:
			return 2
		case position.MayBeCopies(name, o.Name):
			return 1
		}
		return 0
	}
	for _, name := range slices.Sorted(maps.Keys(open)) {
		if likelihood(name) > 0 {
			names = append(names, name)
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return likelihood(b) - likelihood(a) })
	return names
}

// pair finds the copy of an original, and the position in each of its partitions. The records decide
// which topic it is. The names decide only if none has them, so that the doubts concern the right one.
func (m *mirror) pair(ctx context.Context, o original, open map[string][]ingest.Log) error {
	if !slices.ContainsFunc(slices.Collect(maps.Values(o.checkpoints)), func(at ingest.Checkpoint) bool { return at.Next > 0 }) {
		m.left = append(m.left, o.ID)
		return nil
	}
	names, matches := m.candidates(o, open), map[string][]ingest.Match{}
	var having []string
	for _, name := range names {
		var err error
		if matches[name], err = m.findAll(ctx, o, open[name]); err != nil {
			return err
		}
		if slices.ContainsFunc(matches[name], func(match ingest.Match) bool { return len(match.Ends) > 0 }) {
			having = append(having, name)
		}
	}
	switch {
	case len(having) > 1:
		return notMirrored("topics %s all have the last stored records of %s, so connector %s would read the following ones twice: "+
			"change its topics or topics_regex so that it reads only one", strings.Join(having, " and "), o.Name, m.connector.Name)
	case len(having) == 0 && o.Deleted && m.renamed[o.Name] == "":
		return nil
	case len(names) == 0:
		m.uncopied = append(m.uncopied, o.Name)
		return nil
	}
	name := append(having, names...)[0]
	if slices.Contains(slices.Collect(maps.Values(m.copyOf)), name) {
		if len(having) > 0 {
			return notMirrored("topic %s has the records of %s and of another topic, so no single offset follows both", name, o.Name)
		}
		m.uncopied = append(m.uncopied, o.Name)
		return nil
	}
	m.left, m.copyOf[o.ID] = append(m.left, o.ID), name
	for _, number := range slices.Sorted(maps.Keys(o.checkpoints)) {
		at := o.checkpoints[number]
		if int(number) < len(open[name]) {
			m.judge(o, at, open[name][number], matches[name][number])
		} else if at.Next > 0 {
			return notMirrored("topic %s has no partition %d, unlike %s: a mirror must keep the partitions", name, number, o.Name)
		}
	}
	return nil
}

// findAll searches each partition of a topic for the tail of the original's partition with that number.
func (m *mirror) findAll(ctx context.Context, o original, partitions []ingest.Log) ([]ingest.Match, error) {
	matches := make([]ingest.Match, len(partitions))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(searchesAtOnce)
	for i, p := range partitions {
		if tail := o.checkpoints[p.Source.Partition].Mark.Tail; !tail.Empty() {
			g.Go(func() (err error) {
				matches[i], err = m.logs.Find(ctx, p, tail)
				return err
			})
		}
	}
	return matches, g.Wait()
}

// judge turns the search of one partition into a position or a doubt.
func (m *mirror) judge(o original, at ingest.Checkpoint, p ingest.Log, match ingest.Match) {
	key, tail := partitionOf(p), at.Mark.Tail
	switch {
	case tail.Empty() && (at.Next == 0 || p.Empty()): // completePartition starts it at its first offset
	case tail.Empty():
		m.doubts[key] = doubt{fmt.Sprintf("no records of %s:%d are known to look for, because Kafka no longer had any below the "+
			"checkpoint, or release 0.5.0 or older read them", o.Name, key.number), p.First}
	case len(match.Ends) == 0:
		estimate := match.Since
		if match.Alike >= 0 {
			estimate = match.Alike + 1
		}
		m.doubts[key] = doubt{fmt.Sprintf("%s lacks the last stored records of %s:%d, which end at %s. The mirror may not have copied "+
			"them yet, or have deleted or changed them", key, o.Name, key.number, timeText(tail.Newer.Time)), estimate}
	case len(match.Ends) > 1:
		m.doubts[key] = doubt{fmt.Sprintf("%s has the last stored records several times, ending at the offsets %s. A mirror repeats "+
			"records when it restarts", key, joinOffsets(match.Ends)), match.Ends[len(match.Ends)-1] + 1}
	case match.Newer >= 0 && match.Newer < match.Ends[0]:
		m.doubts[key] = doubt{fmt.Sprintf("%s has a record at offset %d that is newer than all stored ones, but precedes them. Producers "+
			"wrote there before the mirror had finished, and a seek to after the stored records skips what they wrote", key, match.Newer),
			match.Ends[0] + 1}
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
	case mark.Tail.Empty() || own <= p.First:
		m.found[key] = catalog.Copy{Position: positionIn(p, min(own, p.Next))}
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
		m.doubts[key] = doubt{fmt.Sprintf("%s has lost the last records that were stored from it, which end at %s", key,
			timeText(mark.Tail.Newer.Time)), max(match.Since, found.Next)}
	}
	return nil
}

func partitionOf(p ingest.Log) partition { return partition{p.Topic, p.Source.Partition} }

func positionIn(p ingest.Log, next int64) catalog.Position {
	return catalog.Position{Topic: p.Source.Topic, Partition: p.Source.Partition, Next: next}
}
