package definition_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/internal/clustertest"
)

// withPattern returns the definition that a user writes for connector app to read by a pattern.
func withPattern(c *clustertest.Cluster, pattern string) string {
	return strings.Replace(c.Config.ShownDefinition(), "topics: [app]", "topics_regex: '"+pattern+"'", 1)
}

// fileOf returns a node's file that has a definition as a user writes it.
func fileOf(t *testing.T, c *clustertest.Cluster, text string) *configs.Config {
	t.Helper()
	file, err := clustertest.Replacing(text).Resolve(c.Config, func(*configs.Config) []configs.Rejection { return nil })
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// storePartialPattern stores revision 2 as release 0.7.0 did for topics_regex: app, which reads app and app-eu.
func storePartialPattern(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	if _, err := c.KafkaAdmin().CreateTopic(t.Context(), 1, 1, nil, "app-eu"); err != nil {
		t.Fatal(err)
	}
	c.Reload(c.EditedFile("topics: [app]", "topics_regex: app"), "n1")
	c.AwaitRevision(2)
	c.ProduceTo("app-eu", &kgo.Record{Value: []byte(`{"tenant":1,"id":1}`)})
	c.AwaitRowCount("n1", "events", 1)
}

const lineToWrite = `topics_regex: '.*(?:app).*'`

func TestPatternReadsOnlyEntireNames(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Apply(clustertest.Replacing(withPattern(c, "app|id")))
		c.ProduceTo("idle", &kgo.Record{Value: []byte(`{"tenant":-1,"id":-1}`)})
		c.Produce(0, 10)
		c.Await("n1", 10)
		if k, _ := c.Nodes["n1"].Catalog.Snapshot().Connector("app"); len(k.Known) != 1 {
			t.Errorf("got the topics %+v, want only app", k.Known)
		}
	})
}

func TestApplyKeepsTheTopicsOfAStoredPattern(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		storePartialPattern(t, c)
		c.WantRejection(clustertest.Replacing(withPattern(c, "app")), lineToWrite)

		for _, same := range []string{withPattern(c, ".*(?:app).*"), c.Nodes["n1"].Definition.Now().Config.ShownDefinition()} {
			if plan, err := c.Submit("n1", clustertest.Replacing(same)); err != nil || len(plan.Changes) > 0 {
				t.Errorf("got %+v and %v, want no change", plan, err)
			}
		}

		c.Apply(clustertest.Adding(clustertest.SecondTable))
		c.ProduceTo("app-eu", &kgo.Record{Value: []byte(`{"tenant":1,"id":2}`)})
		c.AwaitRowCount("n1", "events", 2)

		plan := c.Apply(clustertest.Adding(withPattern(c, "(app)")))
		if want := "~ topics_regex .*(?:app).* -> (app)"; len(plan.Changes) != 1 || plan.Changes[0].Details[0] != want {
			t.Errorf("got %+v, want %s", plan.Changes, want)
		}
	})
}

func TestUnchangedFileLosesNoTopic(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		storePartialPattern(t, c)
		c.Kill("n1", 1)
		c.Configs["n1"] = fileOf(t, c, withPattern(c, "app"))
		c.Start("n1")
		c.AwaitStatusText(false, lineToWrite)
		c.ProduceTo("app-eu", &kgo.Record{Value: []byte(`{"tenant":1,"id":2}`)})
		c.AwaitRowCount("n1", "events", 2)

		c.Reload(fileOf(t, c, withPattern(c, ".*(?:app).*")), "n1")
		c.AwaitHealthy("n1")
		c.ProduceTo("app-eu", &kgo.Record{Value: []byte(`{"tenant":1,"id":3}`)})
		c.AwaitRowCount("n1", "events", 3)
	})
}

func TestUnchangedFileThatLosesNoTopicMatchesEntireNames(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		c.Reload(c.EditedFile("topics: [app]", "topics_regex: app"), "n1")
		c.AwaitRevision(2)
		c.Reload(fileOf(t, c, withPattern(c, "app")), "n1")
		c.AwaitRevision(3)
		c.AwaitHealthy("n1")
		if k := c.Nodes["n1"].Definition.Connectors()[0]; !k.Reads("app") || k.Reads("app-eu") {
			t.Errorf("got the pattern %s, want it to match only app", k.TopicsRegex)
		}
	})
}

func TestPulledFileWithAStoredPatternCanBeEdited(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		storePartialPattern(t, c)
		c.Apply(clustertest.Adding(clustertest.SecondTable))

		current := c.Nodes["n1"].Definition.Now().Config
		c.Reload(fileOf(t, c, current.ShownDefinition()), "n1")
		c.AwaitRevision(4)
		c.Reload(fileOf(t, c, current.WithoutTable("second").ShownDefinition()), "n1")
		c.AwaitRevision(5)
	})
}

func TestUnchangedPrefixKeepsItsCreatedTables(t *testing.T) {
	clustertest.WithRevisionOne(t, 1, func(t *testing.T, c *clustertest.Cluster) {
		const creator = `connectors: [{name: all, topics_regex: '^id', table: "{topic}", create_tables: true,
  add: {p: partition, o: offset}}]`
		stored, err := configs.ParseStoredDefinition(creator)
		if err != nil {
			t.Fatal(err)
		}
		c.ProduceTo("idle", &kgo.Record{Value: []byte(`{"id":1}`)})
		c.Reload(c.Config.WithDefinition(stored), "n1")
		c.AwaitRowCount("n1", "idle", 1)

		c.WantRejection(clustertest.Replacing(creator), "connector all would stop reading idle")
		c.Reload(fileOf(t, c, creator), "n1")
		c.ProduceTo("idle", &kgo.Record{Value: []byte(`{"id":2}`)})
		c.AwaitRowCount("n1", "idle", 2)
	})
}
