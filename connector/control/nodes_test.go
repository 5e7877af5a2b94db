package control

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

// nodeReport is the report of a node. State "" means up.
type nodeReport struct {
	state   string
	running string // the digest of its revision
	rules   int
	format  int
}

func nodesOf(list ...nodeReport) Nodes {
	n := Nodes{Said: map[string]api.Local{}}
	for i, s := range list {
		name := []string{"n1", "n2", "n3"}[i]
		l := api.Local{Node: api.Node{ID: name, State: api.StateUp}, Rules: s.rules, Format: s.format,
			Running: s.running, Connectors: map[string]api.NodeConnector{"app": {State: api.ConnectorRunning}}}
		if s.state != "" {
			l = api.Local{Node: api.Node{ID: name, State: s.state}}
		}
		n.Names = append(n.Names, name)
		n.Said[name] = l
	}
	return n
}

// columns returns a schema in which each version added one column.
func columns(count int) *schema.Schema {
	s := &schema.Schema{Version: uint32(count), Buckets: 1, Key: []int{0}, Hash: []int{0}}
	for i := range count {
		s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: string(rune('a' + i)),
			Type: schema.Type{Kind: schema.Int64}, Nullable: i > 0, Since: uint32(i + 1)})
	}
	return s
}

func TestAgreed(t *testing.T) {
	down := nodeReport{state: api.StateDown}
	old, fresh := nodeReport{running: "old", rules: 2}, nodeReport{running: "new", rules: 2}
	settings, table := catalog.ChangeSettings{Connector: "app"}, catalog.ChangeTable{Table: "events"}
	mixed := nodesOf(fresh, fresh)
	for i, name := range mixed.Names {
		l := mixed.Said[name]
		l.Copies = map[string]int{schema.DeadLettersTable: 1 + 2*i}
		mixed.Said[name] = l
	}
	for name, c := range map[string]struct {
		nodes     Nodes
		command   catalog.Command
		wantAgree bool
	}{
		"all run the revision":              {nodesOf(fresh, fresh, fresh), settings, true},
		"one runs an older one":             {nodesOf(fresh, fresh, old), table, false},
		"one has older rules":               {nodesOf(fresh, fresh, nodeReport{running: "new"}), settings, false},
		"one is down":                       {nodesOf(fresh, fresh, down), table, true},
		"no quorum is up":                   {nodesOf(fresh, down, down), settings, false},
		"retention needs no agreement":      {nodesOf(old, down, down), catalog.SetRetain{}, true},
		"cluster.replicas differs":          {mixed, catalog.CreateTable{Spec: catalog.TableSpec{Name: "events"}}, false},
		"a system table does not wait":      {mixed, catalog.CreateTable{Spec: catalog.SystemTables(1)[0]}, true},
		"the removed connector still runs":  {nodesOf(fresh), catalog.SetRemoved{Connector: "app", Removed: true}, false},
		"the removed connector has stopped": {nodesOf(fresh), catalog.SetRemoved{Connector: "other", Removed: true}, true},
	} {
		got, errs := c.nodes.agreed([]catalog.Command{c.command}, "new")
		if (len(got) == 1) != c.wantAgree || len(errs) > 0 {
			t.Errorf("%s: got %v, %v, want it to run: %v", name, got, errs, c.wantAgree)
		}
	}
}

// TestNewConnectorInUpgrade gives a new connector the newest rules that all nodes know, and those
// that its settings need.
func TestNewConnectorInUpgrade(t *testing.T) {
	for name, c := range map[string]struct {
		nodes    Nodes
		settings string
		want     string
	}{
		"all nodes are new":      {nodesOf(nodeReport{rules: 2}, nodeReport{rules: 2}), `{"format":"json","rules":2}`, `"rules":2`},
		"one runs data format 1": {nodesOf(nodeReport{rules: 2}, nodeReport{}), `{"format":"json","past":7,"rules":2}`, ""},
		"the settings need the newest rules": {nodesOf(nodeReport{rules: 2}, nodeReport{}), `{"format":"json","time_zone":"UTC","rules":2}`,
			`"rules":2`},
	} {
		got, errs := c.nodes.agreed([]catalog.Command{catalog.SetConnector{Name: "app", Settings: c.settings}}, "")
		if len(errs) > 0 || len(got) != 1 {
			t.Fatalf("%s: got %v, %v", name, got, errs)
		}
		text := got[0].(catalog.SetConnector).Settings
		if c.want == "" && (strings.Contains(text, "rules") || strings.Contains(text, "past")) || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %s, want %s", name, text, c.want)
		}
	}
	_, errs := nodesOf(nodeReport{}).agreed([]catalog.Command{catalog.SetConnector{Name: "app", Settings: "{"}}, "")
	if len(errs) != 1 || !strings.Contains(errs[0].Error(), "settings of app") {
		t.Errorf("damaged settings: got %v", errs)
	}
}

// The newest format is hypothetical, so that the test also runs while no release has a newer one.
func TestFormatOfAll(t *testing.T) {
	const previous, newest = catalog.RollingFormat, catalog.RollingFormat + 1
	fresh, older, down := nodeReport{format: newest}, nodeReport{format: previous}, nodeReport{state: api.StateDown}
	waiting := fmt.Sprintf("the features of data format %d are unavailable until n3 has run the upgraded nyala", newest)
	for name, c := range map[string]struct {
		nodes         Nodes
		current, want int
		status        string
	}{
		"all nodes are new":              {nodesOf(fresh, fresh, fresh), previous, newest, ""},
		"one is newer":                   {nodesOf(nodeReport{format: newest + 1}), previous, newest, ""},
		"rolling upgrade":                {nodesOf(fresh, fresh, older), previous, previous, waiting},
		"rolling upgrade, one is down":   {nodesOf(fresh, fresh, down), previous, previous, waiting},
		"old data, one is down":          {nodesOf(fresh, fresh, down), previous - 1, newest, ""},
		"old data, one is too old":       {nodesOf(fresh, fresh, nodeReport{format: previous - 1}), previous - 1, previous - 1, ""},
		"old data, mixed":                {nodesOf(fresh, fresh, older), previous - 1, previous, ""},
		"old data, mixed, one is down":   {nodesOf(fresh, older, down), previous - 1, previous - 1, ""},
		"after the upgrade, one is down": {nodesOf(fresh, fresh, down), newest, newest, ""},
	} {
		if got := c.nodes.format(c.current, newest); got != c.want {
			t.Errorf("%s: got format %d, want %d", name, got, c.want)
		}
		if got := c.nodes.formatWait(c.current, newest); got != c.status {
			t.Errorf("%s: the status says %q, want %q", name, got, c.status)
		}
	}
}

func TestSettingsWait(t *testing.T) {
	version := func(settings string) *catalog.Connector {
		return &catalog.Connector{Name: "app", Versions: []catalog.SettingsVersion{{Version: 1, Settings: settings}}}
	}
	pending := version("{}")
	pending.Coming = &catalog.ComingSettings{Version: 2}
	for name, c := range map[string]struct {
		nodes Nodes
		of    *catalog.Connector
		want  string
	}{
		"nothing is pending":   {nodesOf(nodeReport{}, nodeReport{}), version("{}"), ""},
		"a version is pending": {nodesOf(nodeReport{}, nodeReport{}), pending, "are changing to version 2"},
		"an older nyala runs on n2 and n3": {nodesOf(nodeReport{rules: 2}, nodeReport{}, nodeReport{}), version("{}"),
			"waiting for n2, n3 to be restarted with the newer nyala that runs on n1"},
		"an older nyala cannot read them": {nodesOf(nodeReport{rules: 2}, nodeReport{}), version(`{"rules":2}`), ""},
	} {
		if got := c.nodes.SettingsWait(c.of); c.want == "" && got != "" || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOutdated(t *testing.T) {
	c := &catalog.Connector{Name: "app", Versions: []catalog.SettingsVersion{{Version: 1, Settings: `{"rules":2}`}}}
	for want, nodes := range map[string]Nodes{
		"":                                    nodesOf(nodeReport{rules: 2}, nodeReport{rules: 2}),
		"n2 cannot decode its records":        nodesOf(nodeReport{rules: 2}, nodeReport{}),
		"newer nyala that runs on n1, n3":     nodesOf(nodeReport{rules: 2}, nodeReport{}, nodeReport{rules: 3}),
		"restart n1, n2 with the newer nyala": nodesOf(nodeReport{}, nodeReport{rules: 1}),
	} {
		if got := nodes.Outdated(c); want == "" && got != "" || !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	reads := nodesOf(nodeReport{rules: 2}, nodeReport{})
	n2 := reads.Said["n2"]
	n2.Connectors = nil
	reads.Said["n2"] = n2
	if got := reads.Outdated(c); got != "" {
		t.Errorf("n2 does not read it: got %q", got)
	}
}

func TestNodesUp(t *testing.T) {
	n := nodesOf(nodeReport{}, nodeReport{state: api.StateDown}, nodeReport{state: api.StateStarting})
	n.Names = append(n.Names, "n4") // nothing is known of it
	if got := n.up(); !reflect.DeepEqual(got, []string{"n1", "n3"}) {
		t.Errorf("got %v", got)
	}
}
