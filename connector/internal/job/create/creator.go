package create

// Creator, and its decision about each topic.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/infer"
	"nyala/connector/internal/connectors"
	"nyala/connector/internal/feature"
	"nyala/ingest"
	"nyala/internal/kafkaname"
	"nyala/internal/wait"
)

const (
	pollInterval = time.Second      // leadership signals no change
	listEvery    = 10 * time.Second // and after each revision or new source table
	retryAfter   = time.Minute      // for a topic whose table could not be inferred
	tablesAtOnce = 50               // per revision
)

// Creator creates tables while its node leads the catalog.
type Creator struct {
	*feature.Host
	connectors *connectors.Set

	mu struct {
		sync.Mutex
		reports map[string][]api.Tableless // of the last rounds, by Kafka cluster
	}
}

// failure is an inference that is not repeated before a time, unless its connector changes.
type failure struct {
	err       error
	connector string // its settings
	until     time.Time
}

// Report lists the matching topics that have no table. It is empty unless this node leads.
func (c *Creator) Report() (all []api.Tableless) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, kafka := range slices.Sorted(maps.Keys(c.mu.reports)) {
		all = append(all, c.mu.reports[kafka]...)
	}
	return all
}

func (c *Creator) setReport(kafka string, report []api.Tableless) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mu.reports == nil {
		c.mu.reports = map[string][]api.Tableless{}
	}
	c.mu.reports[kafka] = report
}

// Run creates the tables for the topics of one Kafka cluster until ctx is done.
func (c *Creator) Run(ctx context.Context, kafka string) {
	var failed map[input]failure
	var due time.Time
	var revision uint64
	var firstEvents int
	for system := c.System; wait.Sleep(ctx, pollInterval); {
		view := system.Catalog.Snapshot()
		config := c.Definition.At(view).Config
		creators := slices.DeleteFunc(slices.Clone(config.Creators), func(k configs.Connector) bool { return k.Kafka != kafka })
		if !system.Leads() || len(creators) == 0 {
			c.setReport(kafka, nil)
			failed, due = nil, time.Time{}
			continue
		}
		if time.Now().Before(due) && revision == view.Definition.Newest().Number && firstEvents == len(view.FirstEvents) {
			continue
		}
		var report []api.Tableless
		before := failed
		failed = map[input]failure{}
		for _, k := range creators {
			r := round{Creator: c, view: view, config: config, k: k, before: before, failed: failed}
			r.run(ctx)
			report = append(report, r.tableless...)
		}
		c.setReport(kafka, report)
		due, revision, firstEvents = time.Now().Add(listEvery), view.Definition.Newest().Number, len(view.FirstEvents)
	}
}

// round is one look at the topics of one connector.
type round struct {
	*Creator
	view      *catalog.Snapshot
	config    *configs.Config // of view
	k         configs.Connector
	before    map[input]failure // the failures of the previous rounds
	failed    map[input]failure // gets those of this round
	tableless []api.Tableless
}

// note reports a topic that has nothing to read, or that is unread on purpose or only briefly.
func (r *round) note(in input, why string) {
	r.tableless = append(r.tableless, api.Tableless{Connector: r.k.Name, Topic: in.String(), Why: why, Note: true})
}

func (r *round) problem(in input, format string, args ...any) {
	r.tableless = append(r.tableless, api.Tableless{Connector: r.k.Name, Topic: in.String(), Why: fmt.Sprintf(format, args...)})
}

const (
	noRecords = "it has no records yet, and gets its table with the first"
	// The remedy names no topic, so that the status can list all topics with one cause together.
	manualRemedy = "add a table for it (`%s` proposes one), or list that table in `skip_tables`"
)

func (r *round) run(ctx context.Context) {
	unread := r.config.Unread(r.k)
	var topics []ingest.ListedTopic
	kafka, err := r.connectors.Kafka(r.k.Kafka)
	if err == nil {
		topics, err = kafka.Topics(ctx, func(topic string) bool { return unread(topic) != "" })
	}
	parts := r.config.PartsOf(r.k.Name)
	if err != nil {
		r.problem(input{}, "it cannot look for new topics: %v", err)
		return
	} else if len(topics)+len(parts) == 0 {
		r.note(input{}, "no topic visible to this cluster's Kafka user matches its `topics_regex` yet")
	}
	if err := r.watch(ctx, kafka); err != nil {
		r.problem(input{}, "it cannot record where its topics start: %v", err)
	}
	var chosen []input
	var sampled []string // their topics
	settings := (&configs.Config{Creators: []configs.Connector{r.k}}).StoredDefinition()
	waiting := r.creatable(topics, parts)
	slices.SortStableFunc(waiting, func(a, b input) int { return r.before[a].until.Compare(r.before[b].until) }) // new ones first
	for _, in := range waiting {
		switch f, full := r.before[in], len(chosen) == min(tablesAtOnce, r.k.MaxTables-len(parts)); {
		case f.connector == settings && (full || time.Now().Before(f.until)):
			r.fail(in, f)
		case full:
			r.note(in, "it waits for the tables of other topics to be created")
		default:
			chosen, sampled = append(chosen, in), append(sampled, in.topic)
		}
	}
	tables := make([]string, len(chosen))
	failed := ingest.EachSample(ctx, kafka, sampled, infer.Records, func(i int, s *ingest.Sample) (err error) {
		tables[i], err = r.inferTable(ctx, kafka, chosen[i], s)
		return err
	})
	err = r.Changes.Create(ctx, r.view, r.k.Name, strings.Join(tables, ""), false)
	for i, in := range chosen {
		if _, rejected := errors.AsType[configs.Faults](err); rejected && failed[i] == nil { // one table must not hold up the others
			failed[i] = r.Changes.Create(ctx, r.view, r.k.Name, tables[i], true)
		}
		switch {
		case failed[i] != nil:
			r.fail(in, failure{failed[i], settings, time.Now().Add(retryAfter)})
		case err == nil, r.System.Catalog.Snapshot().Definition.Newest().Number != r.view.Definition.Newest().Number:
			r.note(in, "its table is being created")
		default:
			r.problem(in, "its table cannot be stored yet: %v", err)
		}
	}
}

func (r *round) fail(in input, f failure) {
	r.failed[in] = f
	if errors.Is(f.err, infer.ErrNoValues) {
		r.note(in, noRecords)
	} else if errors.Is(f.err, errAllSkipped) {
		r.note(in, f.err.Error())
	} else {
		r.problem(in, "%s: "+manualRemedy, strings.Join(strings.Fields(f.err.Error()), " "), kafkaname.InferCommand(r.k.Kafka, "TOPIC"))
	}
}

// creatable returns the topics that may get a table, and reports the others.
func (r *round) creatable(topics []ingest.ListedTopic, parts []configs.Connector) (list []input) {
	inputs, empty, byTable := r.skippedSources(parts), map[string]bool{}, map[string]int{}
	for _, t := range topics {
		inputs, empty[t.Name] = append(inputs, input{topic: t.Name}), t.Empty
	}
	for _, in := range inputs {
		byTable[strings.ToLower(in.table())]++
	}
	// A restored copy is paused, and must not join the consumer groups of its original.
	paused := len(parts) > 0 && !slices.ContainsFunc(parts, func(part configs.Connector) bool {
		k, known := r.view.Connector(part.Name)
		return !known || k.Desired == catalog.Running
	})
	for _, in := range inputs {
		table := in.table()
		_, exists := r.view.Table(table)
		switch collision := r.config.Collision(in.topic); {
		case slices.Contains(r.k.SkipTables, table):
			r.note(in, "its table was dropped or renamed, or is unwanted: to create it, remove it from `skip_tables` "+
				"in the output of nyala config pull, and apply that")
		case in.source != "" && r.taken(table):
			r.problem(in, "its table name is taken: add a table with that `source.table`, and with its own connector")
		case in.source == "" && collision != "":
			r.problem(in, "%s", collision)
		case byTable[strings.ToLower(table)] > 1:
			r.problem(in, "its table name collides with that of another topic: add a table with its own connector for one of them")
		case exists:
			r.problem(in, "its table exists, but is not in the definition: put it back from nyala config pull --revision N")
		case empty[in.topic]:
			r.note(in, noRecords)
		case paused:
			r.note(in, "all tables of the connector are paused: resume one to let it create more")
		case len(parts) >= r.k.MaxTables:
			r.problem(in, "the connector has reached its limit of %d tables: raise `max_tables`, or narrow `topics_regex`",
				r.k.MaxTables)
		default:
			list = append(list, in)
		}
	}
	return list
}
