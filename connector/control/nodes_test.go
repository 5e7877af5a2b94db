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
	format  int
}

func nodesOf(list ...nodeReport) Nodes {
	n := Nodes{Said: map[string]api.Local{}}
	for i, s := range list {
		name := []string{"n1", "n2", "n3"}[i]
		l := api.Local{Node: api.Node{ID: name, State: api.StateUp}, Format: s.format,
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
	old, fresh := nodeReport{running: "old"}, nodeReport{running: "new"}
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
		"one is down":                       {nodesOf(fresh, fresh, down), table, true},
		"no quorum is up":                   {nodesOf(fresh, down, down), settings, false},
		"retention needs no agreement":      {nodesOf(old, down, down), catalog.SetRetain{}, true},
		"cluster.replicas differs":          {mixed, catalog.CreateTable{Spec: catalog.TableSpec{Name: "events"}}, false},
		"a system table does not wait":      {mixed, catalog.CreateTable{Spec: catalog.SystemTables(1)[0]}, true},
		"the removed connector still runs":  {nodesOf(fresh), catalog.SetRemoved{Connector: "app", Removed: true}, false},
		"the removed connector has stopped": {nodesOf(fresh), catalog.SetRemoved{Connector: "other", Removed: true}, true},
	} {
		got := c.nodes.agreed([]catalog.Command{c.command}, "new")
		if (len(got) == 1) != c.wantAgree {
			t.Errorf("%s: got %v, want it to run: %v", name, got, c.wantAgree)
		}
	}
}

// The newest format is hypothetical, so that the test also runs while no release has a newer one.
func TestFormatOfAll(t *testing.T) {
	const previous, newest = catalog.RollingFormat, catalog.RollingFormat + 1
	fresh, older, down := nodeReport{format: newest}, nodeReport{format: previous}, nodeReport{state: api.StateDown}
	waiting := fmt.Sprintf("the features of data format %d are unavailable until the upgraded nyala has run on n3", newest)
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
	c := &catalog.Connector{Name: "app", Versions: []catalog.SettingsVersion{{Version: 1, Settings: "{}"}}}
	if got := SettingsWait(c); got != "" {
		t.Errorf("nothing is pending: got %q", got)
	}
	c.Coming = &catalog.ComingSettings{Version: 2}
	if got := SettingsWait(c); !strings.Contains(got, "are changing to version 2") {
		t.Errorf("a version is pending: got %q", got)
	}
}

func TestNodesUp(t *testing.T) {
	n := nodesOf(nodeReport{}, nodeReport{state: api.StateDown}, nodeReport{state: api.StateStarting})
	n.Names = append(n.Names, "n4") // nothing is known of it
	if got := n.up(); !reflect.DeepEqual(got, []string{"n1", "n3"}) {
		t.Errorf("got %v", got)
	}
}
