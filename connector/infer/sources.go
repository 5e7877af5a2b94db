package infer

// The source tables of a topic of change events, and the guard that ties each table to its own.

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/ingest"
	"nyala/internal/ingest/translate/envelope"
	"nyala/internal/mirror"
	"nyala/offsets"
)

// Target selects a table to infer from a topic. The zero value is the topic's only one.
type Target struct {
	Source string // its source table
	Name   string // "" means that it is named after the topic
}

// defaultTopics are those to which Maxwell and Canal send all tables.
var defaultTopics = []string{"maxwell", "example"}

// TargetsOf lists the tables that k, a connector with create_tables, can create from a sample.
func TargetsOf(s *ingest.Sample, k configs.Connector) []Target {
	if k.Write != configs.WriteChanges || k.Envelope.Only != "" {
		return []Target{{Source: k.Envelope.Only}}
	}
	return (&inference{Sample: s, given: &k}).targets()
}

func (in *inference) targets() (list []Target) {
	stream := in.changeStream()
	if stream == nil || len(stream.tables) == 0 || (len(stream.tables) == 1 && !slices.Contains(defaultTopics, in.Topic)) {
		return []Target{{}}
	}
	for _, table := range stream.tables {
		list = append(list, Target{Source: table, Name: configs.TableOfSource(in.Topic, table)})
	}
	return list
}

// drafts returns a draft for each source table. The warnings name those that are left out.
func (in *inference) drafts(ctx context.Context) (drafts []*draft, warnings []string, err error) {
	targets := in.targets()
	for _, target := range targets {
		one := &inference{Sample: in.Sample, registry: in.registry, target: target, events: in.events, key: in.key}
		var d *draft
		if slices.ContainsFunc(drafts, func(o *draft) bool { return strings.EqualFold(o.name, target.Name) }) {
			err = fmt.Errorf("the name %s is taken", target.Name)
		} else {
			d, err = one.draft(ctx)
		}
		if err != nil {
			warnings = append(warnings, printable(fmt.Sprintf("source table %s is left out: %v", target.Source, err)))
			continue
		}
		drafts = append(drafts, d)
		for _, w := range d.warnings {
			if len(targets) > 1 && w != noDDLWarning {
				w = "source table " + printable(target.Source) + ": " + w
			}
			if !slices.Contains(warnings, w) {
				warnings = append(warnings, w)
			}
		}
	}
	if len(drafts) == 0 {
		return nil, nil, err
	}
	return drafts, warnings, nil
}

// declareSource ties a draft of change events to the source table and the key of its sample. Every
// inferred and every created table gets its guard here.
func (in *inference) declareSource(ctx context.Context, d *draft, stream *changeStream) error {
	d.name = in.target.Name
	if !d.events || (in.given != nil && in.given.Write != configs.WriteChanges) {
		return nil
	}
	var source configs.TableSource
	for _, c := range d.key {
		if d.keyCertain && c.from != nil {
			source.Key = append(source.Key, c.from.name)
		}
	}
	switch severalTables := slices.ContainsFunc(d.key, func(c *column) bool { return c.path != "" }); {
	case stream != nil:
		createsOthers := in.given != nil && stream.Only == ""
		source.Table, source.Labels = stream.table, stream.Types != ""
		source.Shared = stream.table != "" && (d.name != "" || createsOthers)
	case !severalTables:
		t, err := in.try(ctx, d, in.Records, nil)
		if err != nil {
			return err
		}
		source.Table = mirror.History{Identities: t.Sources}.FirstTable()
	}
	d.mirrors = source
	return nil
}

// Bounds on the search for source tables that have had no recent change.
const (
	searchedOffsets = 1_000_000 // of each partition
	recordsOfSource = 100       // that are kept of each table and key
)

// FindSources extends the sample of a topic that source tables share with older events of each.
func FindSources(ctx context.Context, kafka ingest.Kafka, s *ingest.Sample) (warnings []string, _ error) {
	stream := (&inference{Sample: s}).changeStream()
	if stream == nil {
		return nil, nil
	}
	name := stream.table[strings.LastIndex(stream.table, ".")+1:]
	if len(stream.tables) == 1 && strings.Contains(strings.ToLower(s.Topic), strings.ToLower(name)) {
		return nil, nil // the topic is named after its table
	}
	skipped := false
	complete, err := s.Extend(ctx, kafka, func(_ int32, older offsets.Range) int64 {
		skipped = skipped || older.Next-older.First > searchedOffsets
		return older.Next - searchedOffsets
	}, stream.selecting(""))
	if err == nil && (skipped || !complete) {
		warnings = []string{"the topic is too large to search completely, so source tables with few changes may be missing: " +
			"nyala status will name them, and a connector with create_tables finds them all"}
	}
	return warnings, err
}

// FindSource extends a sample that has no rows of a source table, from where that was first seen in
// each partition.
func FindSource(ctx context.Context, kafka ingest.Kafka, s *ingest.Sample, k configs.Connector, table string, seen map[int32]int64) error {
	stream := (&inference{Sample: s, given: &k}).changeStream()
	if stream == nil || slices.Contains(stream.tables, table) {
		return nil
	}
	_, err := s.Extend(ctx, kafka, func(partition int32, older offsets.Range) int64 {
		if first, ok := seen[partition]; ok {
			return first
		}
		return older.Next
	}, stream.selecting(table))
	return err
}

// selecting returns the filter for the older events of a table. "" means all that the sample lacks.
func (s *changeStream) selecting(table string) func(key, value []byte) bool {
	counts, about := map[[2]string]int{}, mirror.Event{}
	return func(key, value []byte) bool {
		event, _ := envelope.Open(value)
		s.Describe(event, key, &about)
		id := [2]string{string(about.Table), string(about.Key)}
		_, sampled := slices.BinarySearch(s.tables, id[0])
		if sampled || (table != "" && id[0] != table) || (!about.Rows && id[1] == "") {
			return false
		}
		counts[id]++
		return counts[id] <= recordsOfSource
	}
}
