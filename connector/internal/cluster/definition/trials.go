package definition

// Which connectors a dry run tries on the newest records, and whose rows it may show.

import (
	"context"
	"reflect"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/trial"
	"nyala/internal/wait"
	"nyala/store/schema"
)

const (
	trialsAtOnce = 4               // each holds the sample of one topic
	trialsLimit  = 5 * time.Second // for all connectors of a change
)

// tryConnectors tries the connectors whose records would become other rows under a valid definition. Only an
// administrator can apply one, who may read all tables.
func (s *Server) tryConnectors(ctx context.Context, base *Definition, text string, rebuild *catalog.BeginRebuild,
	view *catalog.Snapshot) []api.Trial {
	next := s.fromRevision(base, catalog.Revision{Number: view.Definition.Newest().Number + 1, Text: text})
	candidates := changedConnectors(base, next, rebuild, view)
	ctx, cancel := context.WithTimeout(ctx, trialsLimit)
	defer cancel()
	trials, indexes := make([]api.Trial, len(candidates)), make([]int, len(candidates))
	for i := range indexes {
		indexes[i] = i
	}
	wait.Each(indexes, trialsAtOnce, func(i int) {
		k := candidates[i]
		if ctx.Err() != nil {
			trials[i] = api.Trial{Connector: k.Name, Table: k.Table, Error: "the other connectors took all of the " + trialsLimit.String()}
			return
		}
		trials[i] = s.Kafkas.Run(ctx, k)
		if by := hiddenBy(base.Config, k.Connector, trials[i].Topics); by != "" && trials[i].Examples != nil {
			trials[i].Examples, trials[i].HiddenBy = nil, by
		}
	})
	return trials
}

// changedConnectors lists the connectors that are new, or get other topics, settings or columns. Any other
// change does not depend on Kafka.
func changedConnectors(current, next *Definition, rebuild *catalog.BeginRebuild, view *catalog.Snapshot) (list []trial.Candidate) {
	renamed, _ := view.Renamed(next.declared)
	before, after := current.WantedAt(view), next.WantedAt(view)
	for _, k := range next.Config.Connectors {
		settings, spec := specsOf(after, k)
		if i := slices.IndexFunc(current.Config.Connectors, func(o configs.Connector) bool { return o.Name == k.Name }); i >= 0 {
			old := current.Config.Connectors[i]
			oldSettings, oldSpec := specsOf(before, old)
			if readsSame(old, k) && oldSettings == settings && sameColumns(oldSpec.Schema, spec.Schema) {
				continue
			}
		}
		candidate := trial.Candidate{Connector: k, Settings: settings, Schema: spec.Schema}
		if rebuild != nil && rebuild.Spec.Name == k.Table {
			candidate.Schema = rebuild.Spec.Schema
		} else if t, exists := renamed.Table(k.Table); exists && spec.Schema != nil {
			candidate.Schema = t.Following(spec)
		}
		if t, exists := renamed.Table(k.Table); exists {
			candidate.LacksDefaultBounds = !t.HasDefaultBounds
		}
		list = append(list, candidate)
	}
	for _, k := range next.Config.Creators {
		if old := current.Config.Creator(k.Name); old == nil || !readsSame(*old, k) {
			list = append(list, trial.Candidate{Connector: k})
		}
	}
	return list
}

// specsOf returns a connector's settings and its table.
func specsOf(w catalog.Wanted, k configs.Connector) (settings string, table catalog.TableSpec) {
	if i := slices.IndexFunc(w.Connectors, func(o catalog.ConnectorSpec) bool { return o.Name == k.Name }); i >= 0 {
		settings = w.Connectors[i].Settings
	}
	if i := slices.IndexFunc(w.Tables, func(o catalog.TableSpec) bool { return o.Name == k.Table }); i >= 0 {
		table = w.Tables[i]
	}
	return settings, table
}

func readsSame(a, b configs.Connector) bool {
	return a.Kafka == b.Kafka && a.TopicsRegex == b.TopicsRegex && slices.Equal(a.Topics, b.Topics)
}

func sameColumns(a, b *schema.Schema) bool {
	return a != nil && b != nil && reflect.DeepEqual(a.Columns, b.Columns) && slices.Equal(a.Key, b.Key)
}

// hiddenBy returns a current connector that hashes or drops a field of the topics which k would store in clear,
// or "". A dry run must not reveal such a field, for example because a file has lost its hash_columns.
func hiddenBy(current *configs.Config, k configs.Connector, topics []string) string {
	hidden := hiddenFields(k)
	for _, o := range slices.Concat(current.Connectors, current.Creators) {
		sameRecords := o.Name == k.Name || slices.ContainsFunc(topics, o.Reads)
		if sameRecords && slices.ContainsFunc(hiddenFields(o), func(path string) bool { return !slices.Contains(hidden, path) }) {
			return o.Name
		}
	}
	return ""
}

// hiddenFields returns the paths of the fields that a connector hashes or drops.
func hiddenFields(k configs.Connector) []string {
	paths := slices.Clone(k.HashColumns)
	for _, f := range k.Fields {
		if i := slices.Index(k.HashColumns, f.Column); i >= 0 {
			paths[i] = f.Path
		}
	}
	return append(paths, k.DropFields...)
}
