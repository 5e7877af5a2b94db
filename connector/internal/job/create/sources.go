package create

// What can get a table: a topic, or a source table in a shared topic.

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/infer"
	"nyala/ingest"
	"nyala/internal/topicpattern"
	"nyala/offsets"
)

// input is a topic that no connector reads, or a source table that the topic's connectors skip.
type input struct{ topic, source string }

// String names it in the status.
func (in input) String() string {
	if in.source == "" {
		return in.topic
	}
	return in.topic + " (source table " + in.source + ")"
}

func (in input) table() string {
	if in.source == "" {
		return configs.TableOfTopic(in.topic)
	}
	return configs.TableOfSource(in.topic, in.source)
}

// skippedSources lists the source tables that the connector's parts have seen, and that have no table.
func (r *round) skippedSources(parts []configs.Connector) (list []input) {
	for _, seen := range control.Unmirrored(r.config, r.view) {
		reads := func(k configs.Connector) bool { return k.Kafka == seen.Kafka && slices.Contains(k.Topics, seen.Topic) }
		if slices.ContainsFunc(parts, reads) {
			list = append(list, input{seen.Topic, seen.Table})
		}
	}
	return slices.Compact(list)
}

// taken reports whether a table has a name in any case.
func (r *round) taken(name string) bool {
	_, exists := r.view.Table(name)
	return exists || slices.ContainsFunc(r.config.Tables, func(t configs.Table) bool { return strings.EqualFold(t.Name, name) })
}

var errAllSkipped = errors.New("the names of its recent source tables are in `skip_tables`, or are taken")

// inferTable returns one table. For a shared topic, the connector of that table then finds the others.
func (r *round) inferTable(ctx context.Context, kafka ingest.Kafka, in input, s *ingest.Sample) (table string, err error) {
	targets := []infer.Target{{Source: in.source, Name: in.table()}}
	if in.source == "" {
		targets = infer.TargetsOf(s, r.k)
	} else if err := infer.FindSource(ctx, kafka, s, r.k, in.source, r.firstSeen(in)); err != nil {
		return "", err
	}
	err = errAllSkipped
	for _, target := range targets {
		if slices.Contains(r.k.SkipTables, target.Name) || r.taken(target.Name) {
			continue
		}
		if table, err = infer.TableFor(ctx, s, kafka.Registry, r.k, target); err == nil {
			return table, nil
		}
	}
	return "", err
}

// firstSeen returns the offset of a source table's first event, by partition.
func (r *round) firstSeen(in input) map[int32]int64 {
	firsts := map[int32]int64{}
	for _, seen := range r.view.FirstEvents {
		if seen.Kafka == r.k.Kafka && (input{seen.Topic, seen.Table}) == in {
			firsts[seen.Partition] = seen.Offset
		}
	}
	return firsts
}

// watch records where the matching topics start, once for each pattern.
func (r *round) watch(ctx context.Context, kafka ingest.Kafka) error {
	former := topicpattern.Pattern(r.view.WatchOf(r.k.Name).Pattern)
	if former == r.k.TopicsRegex {
		return nil
	}
	matches, matched := r.k.TopicsRegex.Matcher(), former.Matcher()
	starts, err := kafka.Starts(ctx, func(topic string) bool { return matches(topic) && !matched(topic) })
	if err != nil {
		return err
	}
	c := catalog.WatchTopics{Connector: r.k.Name, Pattern: string(r.k.TopicsRegex)}
	for _, s := range slices.SortedFunc(maps.Keys(starts), offsets.Source.Compare) {
		if starts[s] > 0 {
			c.Starts = append(c.Starts, catalog.Position{Topic: s.Topic, Partition: s.Partition, Next: starts[s]})
		}
	}
	ctx, cancel := context.WithTimeout(ctx, r.System.Timeout())
	defer cancel()
	_, err = r.System.Commit(ctx, catalog.Fenced{Revision: r.view.Definition.Newest().Number, Command: c})
	if _, outdated := errors.AsType[*catalog.RefusedError](err); outdated { // so is the round, which then creates nothing
		return nil
	}
	return err
}
