package seek

// Moves to a mirror: which topic is the copy of which.

import (
	"cmp"
	"context"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/internal/generation"
	"nyala/offsets"
)

// mirror finds a connector's checkpoints in the topics that it reads now.
type mirror struct {
	catalog   *catalog.Catalog
	connector *catalog.Connector
	logs      *ingest.Logs
	renamed   map[string]string // the request's map
	use       generation.Use    // how the table's key and version depend on positions

	// Written by search.
	compacted map[string]time.Duration   // the compacted topics
	left      []offsets.TopicID          // the topics that have a copy, or need none
	copyOf    map[offsets.TopicID]string // the name of each original's copy
	found     map[partition]catalog.Copy
	doubts    map[partition]doubt // the partitions that are not in found
	uncopied  []string            // the originals for which no copy was found
	fresh     []string            // the topics that are no copy, and were never read
	warnings  []string
	// what pairByRecords has found of each original in its candidates, by their names
	searched map[offsets.TopicID]map[string][]ingest.Match
}

// doubt is why the position in a partition is unknown, and the best estimate.
type doubt struct {
	why      string
	estimate int64        // -1: there is none
	lacks    offsets.Tail // the stored records, if the mirror may still copy them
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
	m.compacted, _ = m.logs.TombstonesKept(ctx) // it only improves an estimate, and this user may not be allowed to
	originals, open := m.originals(), m.openTopics()
	if err := m.checkMap(originals, open); err != nil {
		return err
	}
	if err := m.pairAll(ctx, originals, open); err != nil {
		return err
	}
	for _, p := range m.logs.Partitions {
		if err := m.findLateCopy(ctx, p); err != nil {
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

// originals lists the topics that the connector has read and no longer finds, the last one read first.
// That includes those that it has left before, because a copy of one may appear later.
func (m *mirror) originals() (list []original) {
	at, _ := m.catalog.Cut(m.connector.Name)
	for _, p := range at {
		t := m.connector.Topic(p.Topic)
		if slices.ContainsFunc(m.logs.Partitions, func(l ingest.Log) bool { return l.Source.Topic == t.ID }) {
			continue
		}
		if len(list) == 0 || list[len(list)-1].ID != t.ID {
			list = append(list, original{t, map[int32]ingest.Checkpoint{}})
		}
		source := p.Source(m.connector.Name)
		next, mark, _ := m.catalog.Mark(source)
		list[len(list)-1].checkpoints[p.Partition] = ingest.Checkpoint{Source: source, Next: next, Mark: mark}
	}
	slices.SortStableFunc(list, func(a, b original) int { return cmp.Compare(b.latest(), a.latest()) })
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
		case catalog.MayBeCopies(name, o.Name):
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

// pairAll finds the copy of each original. The records decide which topic it is. The names decide only
// for an original whose records are in none, so that the doubts concern the right topic. Topics that were
// already gone come last, because a copy of their successor has their records too.
func (m *mirror) pairAll(ctx context.Context, originals []original, open map[string][]ingest.Log) error {
	m.searched = map[offsets.TopicID]map[string][]ingest.Match{}
	var unfound, gone []original
	for _, o := range originals {
		if o.Deleted {
			gone = append(gone, o)
		} else if paired, err := m.pairByRecords(ctx, o, open); err != nil {
			return err
		} else if !paired {
			unfound = append(unfound, o)
		}
	}
	for _, o := range unfound {
		if err := m.pairByName(ctx, o, open); err != nil {
			return err
		}
	}
	for _, o := range gone {
		paired, err := m.pairByRecords(ctx, o, m.unpaired(open))
		if err == nil && !paired && m.renamed[o.Name] != "" && m.unpaired(open)[m.renamed[o.Name]] != nil {
			err = m.pairByName(ctx, o, open)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// unpaired returns the topics that are not known to be a copy.
func (m *mirror) unpaired(open map[string][]ingest.Log) map[string][]ingest.Log {
	open = maps.Clone(open)
	for _, name := range m.copyOf {
		delete(open, name)
	}
	return open
}

// pairByRecords pairs an original with the topic that has its last stored records. An original from which
// nothing was read needs no copy.
func (m *mirror) pairByRecords(ctx context.Context, o original, open map[string][]ingest.Log) (paired bool, _ error) {
	wasRead := slices.ContainsFunc(slices.Collect(maps.Values(o.checkpoints)), func(at ingest.Checkpoint) bool { return at.Next > 0 })
	if !wasRead && m.connector.Unfinished([]offsets.TopicID{o.ID}, m.catalog.Checkpoint) == nil {
		if !o.Deleted {
			m.left = append(m.left, o.ID)
		}
		return true, nil
	}
	var having []string
	searched := map[string][]ingest.Match{}
	m.searched[o.ID] = searched
	for _, name := range m.candidates(o, open) {
		found, err := m.findAll(ctx, o, open[name])
		if err != nil {
			return false, err
		}
		searched[name] = found
		if hasAny(found) {
			having = append(having, name)
		}
	}
	switch {
	case len(having) == 0:
		return false, nil
	case len(having) > 1:
		return false, notMirrored("topics %s all have the last stored records of %s, so connector %s would read the following ones "+
			"twice: change its topics or topics_regex so that it reads only one", strings.Join(having, " and "), o.Name, m.connector.Name)
	case m.unpaired(open)[having[0]] == nil:
		return false, notMirrored("topic %s has the records of %s and of another topic, so no single offset follows both: seek to the "+
			"offsets of your choice instead", having[0], o.Name)
	}
	return true, m.pair(o, open[having[0]], searched[having[0]])
}

func hasAny(matches []ingest.Match) bool {
	return slices.ContainsFunc(matches, func(match ingest.Match) bool { return len(match.Ends) > 0 })
}

// pairByName pairs an original whose records none of the connector's topics has. pairByRecords has already
// searched all its candidates.
func (m *mirror) pairByName(ctx context.Context, o original, open map[string][]ingest.Log) error {
	if err := m.checkUnselected(ctx, o); err != nil {
		return err
	}
	names := m.candidates(o, m.unpaired(open))
	if len(names) == 0 {
		m.uncopied = append(m.uncopied, o.Name)
		return nil
	}
	return m.pair(o, open[names[0]], m.searched[o.ID][names[0]])
}

// checkUnselected rejects a move if the copy of an original is a topic that the connector does not read.
func (m *mirror) checkUnselected(ctx context.Context, o original) error {
	logs, err := m.logs.Unselected(ctx, func(name string) bool { return catalog.MayBeCopies(name, o.Name) })
	if err != nil {
		return err
	}
	for _, p := range logs {
		// This user may not be allowed to read the topic, and need not be if it is unrelated.
		if matches, _ := m.findAll(ctx, o, []ingest.Log{p}); hasAny(matches) && p.Source.Topic != o.ID {
			return notMirrored("the copy of %s is topic %s, which connector %s does not read: add it to the connector's topics or "+
				"topics_regex with nyala apply, and run the command again", o.Name, p.Topic, m.connector.Name)
		}
	}
	return nil
}

// pair records that some partitions are the copy of an original, and judges the search in each.
func (m *mirror) pair(o original, partitions []ingest.Log, matches []ingest.Match) error {
	name := partitions[0].Topic
	m.left, m.copyOf[o.ID] = append(m.left, o.ID), name
	for _, number := range slices.Sorted(maps.Keys(o.checkpoints)) {
		at := o.checkpoints[number]
		if int(number) < len(partitions) {
			m.judge(o.Name, at, partitions[number], matches[number])
		} else if at.Next > 0 {
			return notMirrored("topic %s has no partition %d, unlike %s: a mirror must keep the partitions", name, number, o.Name)
		}
	}
	return nil
}
