package node_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/clustertest"
	"nyala/ingest/decode"
	"nyala/store/vfs"
)

// upgrade is a cluster whose nodes start with an older release: the previous release's format, and
// the first rules.
type upgrade struct {
	*clustertest.Cluster
	produced int
}

func newUpgrade(t *testing.T, nodes int) *upgrade {
	u := &upgrade{Cluster: clustertest.New(t, nodes, nodes, 1)}
	for _, n := range u.Config.Cluster.Nodes {
		u.Rules[n.ID], u.Formats[n.ID] = decode.FirstRules, catalog.RollingFormat
	}
	u.StartAll()
	u.more()
	u.Await("n1", u.produced)
	return u
}

// more produces some records.
func (u *upgrade) more() {
	u.T.Helper()
	u.Produce(u.produced, u.produced+200)
	u.produced += 200
}

// restart restarts a node with a nyala that knows the given rules (0 for the newest), and with a
// file (nil for the previous one).
func (u *upgrade) restart(id string, knows decode.Rules, file *configs.Config) {
	u.T.Helper()
	if err := u.Nodes[id].Stop(context.Background()); err != nil {
		u.T.Fatal(err)
	}
	delete(u.Nodes, id)
	u.Net.Host(id + ":7401").Crash()
	u.Net.Host(id + ":7481").Crash()
	u.Rules[id], u.Configs[id] = knows, file
	if knows == 0 {
		delete(u.Formats, id)
	}
	u.Start(id)
	u.more()
}

// says waits until a node's status has the words in a warning or, if unhealthy is set, in a reason.
func (u *upgrade) says(id, words string, unhealthy bool) {
	u.T.Helper()
	var st api.Status
	for range 300 {
		st = u.Nodes[id].Cluster.Status(context.Background())
		list := st.Warnings
		if unhealthy {
			list = st.Reasons
		}
		if slices.ContainsFunc(list, func(s string) bool { return strings.Contains(s, words) }) {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	u.T.Fatalf("%s says %q %q, want %q", id, st.Warnings, st.Reasons, words)
}

// awaitActive waits until a connector uses the given rules, and returns it.
func (u *upgrade) awaitActive(id, connector string, rules decode.Rules) *catalog.Connector {
	u.T.Helper()
	for range 300 {
		if c, ok := u.Nodes[id].Catalog.Snapshot().Connector(connector); ok && c.Coming == nil &&
			control.RulesOf(c.InForce().Settings) == rules {
			return c
		}
		time.Sleep(100 * time.Millisecond)
	}
	u.T.Fatalf("%s does not go by rules %d on %s", connector, rules, id)
	return nil
}

// withLateConnector returns a file with one more connector and one more column.
func withLateConnector(c *configs.Config) *configs.Config {
	out := *c
	late := c.Connectors[0]
	late.Name, late.ConsumerGroup = "late", "late"
	late.Table = "others"
	table := c.Tables[0]
	table.Name = late.Table
	out.Tables = append(slices.Clone(c.Tables), table)
	out.Connectors = append(slices.Clone(c.Connectors), late)
	return &out
}

// TestRollingUpgrade upgrades nodes of an older release one at a time. The old rules apply until
// the last node is upgraded, also for a connector created meanwhile, and the status blames the
// upgrade, not the file.
func TestRollingUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUpgrade(t, 3)
		file := withLateConnector(u.Config)
		u.restart("n1", 0, file)
		u.says("n1", "connector app: its settings change with the upgrade of nyala: waiting for n2, n3 to be restarted with the newer "+
			"nyala that runs on n1", false)
		u.restart("n2", 0, file)
		u.restart("n3", decode.FirstRules, file) // by now, another node leads the system group
		if late := u.awaitActive("n1", "late", decode.FirstRules); strings.Contains(late.InForce().Settings, "rules") {
			t.Errorf("the older release cannot read the settings %s", late.InForce().Settings)
		}
		if app := u.awaitActive("n1", "app", decode.FirstRules); app.InForce().Version != 1 {
			t.Errorf("settings version %d before the last node is new", app.InForce().Version)
		}
		u.says("n2", "connector late: its settings change with the upgrade of nyala: waiting for n3", false)
		if f := u.Nodes["n1"].Catalog.Snapshot().Format; f != catalog.RollingFormat {
			t.Errorf("format %d before the last node is new", f)
		}
		u.restart("n3", 0, file)
		for _, name := range []string{"app", "late"} {
			if c := u.awaitActive("n3", name, decode.NewestRules); c.InForce().Version != 2 {
				t.Errorf("%s: settings version %d, want 2", name, c.InForce().Version)
			}
		}
		u.Await("n2", u.produced)
		if s := u.AwaitHealthy("n1"); len(s.Warnings) > 0 {
			t.Errorf("warnings after the upgrade: %q", s.Warnings)
		}
		if f := u.Nodes["n1"].Catalog.Snapshot().Format; f != catalog.NewestFormat {
			t.Errorf("format %d after the upgrade, want %d", f, catalog.NewestFormat)
		}
		u.StopAll()
	})
}

// TestOlderNodeComesBack starts a node with the old nyala after the upgrade. The partitions
// assigned to it wait, the status blames its nyala, and nothing is lost.
func TestOlderNodeComesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUpgrade(t, 3)
		for _, id := range []string{"n1", "n2", "n3"} {
			u.restart(id, 0, nil)
		}
		u.awaitActive("n1", "app", decode.NewestRules)
		u.Await("n1", u.produced)
		u.restart("n3", decode.FirstRules, nil)
		u.says("n1", "connector app: n3 cannot decode its records: its nyala is older than the settings require", true)
		time.Sleep(time.Minute)
		u.more()
		if c := u.awaitActive("n1", "app", decode.NewestRules); c.InForce().Version != 2 {
			t.Errorf("settings version %d, want 2", c.InForce().Version)
		}
		u.restart("n3", 0, nil)
		u.Await("n3", u.produced)
		u.AwaitHealthy("n1")
		u.StopAll()
	})
}

// TestUpgradeOfOneNode: a single node switches to the newest rules by itself, soon after it starts.
func TestUpgradeOfOneNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUpgrade(t, 1)
		u.restart("n1", 0, nil)
		began := time.Now()
		u.awaitActive("n1", "app", decode.NewestRules)
		if took := time.Since(began); took > 10*time.Second {
			t.Errorf("the newest rules came into force after %v", took)
		}
		u.Await("n1", u.produced)
		u.AwaitHealthy("n1")
		u.StopAll()
	})
}

// TestUpgradeWithColumns starts the new nyala with new columns in its file. Both take effect
// together, once the last node has them.
func TestUpgradeWithColumns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUpgrade(t, 3)
		file := clustertest.Widened(u.Config, 2)
		u.restart("n1", 0, file)
		u.restart("n2", decode.FirstRules, file)
		u.restart("n3", 0, file)
		u.says("n1", "table events: its columns change with the upgrade of nyala: waiting for n2 to be restarted with the newer nyala "+
			"that runs on n1, n3", false)
		u.restart("n2", 0, file)
		c := u.awaitActive("n2", "app", decode.NewestRules)
		if table, _ := u.Nodes["n2"].Catalog.Snapshot().Table("events"); len(table.Schema.Columns) != 7 || c.InForce().Version != 2 ||
			c.InForce().Schema != 2 {
			t.Errorf("got %d columns under decision %+v", len(table.Schema.Columns), c.InForce())
		}
		u.Await("n1", u.produced)
		u.AwaitHealthy("n1")
		u.StopAll()
	})
}

// A replica may need the new format to catch up, so the raise must not wait for it.
func TestFormatIsRaisedWhileAReplicaIsStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		u := newUpgrade(t, 3)
		defer u.StopAll()
		u.Must(u.Nodes["n1"].Checkpoint(t.Context()))
		u.restart("n1", 0, nil)
		u.restart("n2", 0, nil)
		u.Await("n1", u.produced)
		u.Stop("n3")
		u.Disks["n3"], u.Rules["n3"], u.Formats["n3"] = clustertest.NewDisk(vfs.NewMem()), 0, 0
		u.Disks["n3"].Add(vfs.Rule{Op: vfs.OpCreate, Path: "*.parquet*", Err: errors.New("no copy")})
		u.Start("n3")
		u.AwaitFormat("n3")
		time.Sleep(time.Minute)
		if s := u.Nodes["n1"].Cluster.Status(t.Context()); s.Healthy {
			t.Error("the replica has caught up, so the test shows nothing")
		}
	})
}
