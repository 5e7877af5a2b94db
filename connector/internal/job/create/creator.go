package create

// Creator, and its decision about each topic.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/infer"
	"nyala/connector/internal/cluster/definition"
	"nyala/ingest"
	"nyala/internal/wait"
)

const (
	pollInterval = time.Second      // leadership signals no change
	listEvery    = 10 * time.Second // and after each revision
	retryAfter   = time.Minute      // for a topic whose table could not be inferred
	tablesAtOnce = 50               // per revision
)

// Creator creates tables while its node leads the catalog.
type Creator struct {
	Definition *definition.Server
	Kafka      func() (ingest.Kafka, error)

	report atomic.Pointer[[]api.Tableless] // of the last round
	failed map[string]failure              // by topic; owned by the Run goroutine
}

// failure is an inference that is not repeated before a time, unless its connector changes.
type failure struct {
	err       error
	connector string // its settings
	until     time.Time
}

// Report lists the matching topics that have no table. It is empty unless this node leads.
func (c *Creator) Report() []api.Tableless {
	if list := c.report.Load(); list != nil {
		return *list
	}
	return nil
}

// Run creates tables until ctx is done.
func (c *Creator) Run(ctx context.Context) {
	var due time.Time
	var revision uint64
	for system := c.Definition.System; wait.Sleep(ctx, pollInterval); {
		view := system.Catalog.Snapshot()
		config := c.Definition.At(view).Config
		if !system.Leads() || len(config.Creators) == 0 {
			c.report.Store(nil)
			c.failed, due = nil, time.Time{}
			continue
		}
		if time.Now().Before(due) && revision == view.Definition.Newest().Number {
			continue
		}
		var report []api.Tableless
		before := c.failed
		c.failed = map[string]failure{}
		for _, k := range config.Creators {
			r := round{Creator: c, view: view, config: config, k: k, before: before}
			r.run(ctx)
			report = append(report, r.tableless...)
		}
		c.report.Store(&report)
		due, revision = time.Now().Add(listEvery), view.Definition.Newest().Number
	}
}

// round is one look at the topics of one connector.
type round struct {
	*Creator
	view      *catalog.Snapshot
	config    *configs.Config // of view
	k         configs.Connector
	before    map[string]failure // Creator.failed after the previous round
	tableless []api.Tableless
}

// note reports a topic that has nothing to read, or that is unread on purpose or only briefly.
func (r *round) note(topic, why string) {
	r.tableless = append(r.tableless, api.Tableless{Connector: r.k.Name, Topic: topic, Why: why, Note: true})
}

func (r *round) problem(topic, format string, args ...any) {
	r.tableless = append(r.tableless, api.Tableless{Connector: r.k.Name, Topic: topic, Why: fmt.Sprintf(format, args...)})
}

const (
	noRecords = "it has no records yet, and gets its table with the first"
	// The remedy names no topic, so that the status can list all topics with one cause together.
	manualRemedy = "add a table for it (`nyala config infer --topic TOPIC` proposes one), or list that table in `skip_tables`"
)

func (r *round) run(ctx context.Context) {
	unread := r.config.Unread(r.k)
	var topics []ingest.ListedTopic
	kafka, err := r.Kafka()
	if err == nil {
		topics, err = kafka.Topics(ctx, func(topic string) bool { return unread(topic) != "" })
	}
	parts := r.config.PartsOf(r.k.Name)
	if err != nil {
		r.problem("", "it cannot look for new topics: %v", err)
		return
	} else if len(topics)+len(parts) == 0 {
		r.note("", "no topic visible to this cluster's Kafka user matches its `topics_regex` yet")
	}
	var chosen []string
	settings := (&configs.Config{Creators: []configs.Connector{r.k}}).StoredDefinition()
	waiting := r.creatable(topics, parts)
	slices.SortStableFunc(waiting, func(a, b string) int { return r.before[a].until.Compare(r.before[b].until) }) // new ones first
	for _, topic := range waiting {
		switch f, full := r.before[topic], len(chosen) == min(tablesAtOnce, r.k.MaxTables-len(parts)); {
		case f.connector == settings && (full || time.Now().Before(f.until)):
			r.fail(topic, f)
		case full:
			r.note(topic, "it waits for the tables of other topics to be created")
		default:
			chosen = append(chosen, topic)
		}
	}
	tables := make([]string, len(chosen))
	failed := ingest.EachSample(ctx, kafka, chosen, infer.Records, func(i int, s *ingest.Sample) error {
		table, err := infer.TableFor(ctx, s, kafka.Registry, r.k)
		if err == nil {
			tables[i] = table
		}
		return err
	})
	err = r.Definition.Create(ctx, r.view, r.k.Name, strings.Join(tables, ""), false)
	for i, topic := range chosen {
		if _, rejected := errors.AsType[configs.Faults](err); rejected && failed[i] == nil { // one table must not hold up the others
			failed[i] = r.Definition.Create(ctx, r.view, r.k.Name, tables[i], true)
		}
		switch {
		case failed[i] != nil:
			r.fail(topic, failure{failed[i], settings, time.Now().Add(retryAfter)})
		case err == nil, r.Definition.System.Catalog.Snapshot().Definition.Newest().Number != r.view.Definition.Newest().Number:
			r.note(topic, "its table is being created")
		default:
			r.problem(topic, "its table cannot be stored yet: %v", err)
		}
	}
}

func (r *round) fail(topic string, f failure) {
	r.failed[topic] = f
	if errors.Is(f.err, infer.ErrNoValues) {
		r.note(topic, noRecords)
	} else {
		r.problem(topic, "%s: %s", strings.Join(strings.Fields(f.err.Error()), " "), manualRemedy)
	}
}

// creatable returns the topics that may get a table, and reports the others.
func (r *round) creatable(topics []ingest.ListedTopic, parts []configs.Connector) (list []string) {
	byTable := map[string]int{}
	for _, t := range topics {
		byTable[strings.ToLower(configs.TableOfTopic(t.Name))]++
	}
	// A restored copy is paused, and must not join the consumer groups of its original.
	paused := len(parts) > 0 && !slices.ContainsFunc(parts, func(part configs.Connector) bool {
		k, known := r.view.Connector(part.Name)
		return !known || k.Desired == catalog.Running
	})
	for _, t := range topics {
		table := configs.TableOfTopic(t.Name)
		_, exists := r.view.Table(table)
		switch collision := r.config.Collision(t.Name); {
		case slices.Contains(r.k.SkipTables, table):
			r.note(t.Name, "its table was dropped or renamed, or is unwanted: to create it, remove it from `skip_tables` "+
				"in the output of nyala config pull, and apply that")
		case collision != "":
			r.problem(t.Name, "%s", collision)
		case byTable[strings.ToLower(table)] > 1:
			r.problem(t.Name, "its table name collides with that of another topic: add a table with its own connector for one of them")
		case exists:
			r.problem(t.Name, "its table exists, but is not in the definition: put it back from nyala config pull --revision N")
		case t.Empty:
			r.note(t.Name, noRecords)
		case paused:
			r.note(t.Name, "all tables of the connector are paused: resume one to let it create more")
		case len(parts) >= r.k.MaxTables:
			r.problem(t.Name, "the connector has reached its limit of %d tables: raise `max_tables`, or narrow `topics_regex`",
				r.k.MaxTables)
		default:
			list = append(list, t.Name)
		}
	}
	return list
}
