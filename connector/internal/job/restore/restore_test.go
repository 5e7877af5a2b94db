package restore_test

import (
	"encoding/json"
	"errors"
	"flag"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

func TestRestoreContinuesAtTheCheckpoints(t *testing.T) {
	clustertest.WithBackups(t, 3, nil, func(c *clustertest.Cluster) {
		c.BackUpAround("backup.pinned", func() { c.Produce(100, 200); time.Sleep(5 * time.Second) })
		c.ReplaceCluster(3)
		trap := c.Arm("restore.copied", "n2", 1, 0.5)
		_, err := c.BeginRestore(api.RestoreRequest{})
		c.Must(err)
		c.AwaitStatusText(false, "the restore of backup")
		<-trap.Fired
		c.Kill("n2", 0)
		c.Start("n2")
		time.Sleep(10 * time.Second)
		c.Restore(api.RestoreRequest{})
		c.AwaitRestored("nyala.dead_letters", "offset", 1)
		c.ResumeConnector("app")
		c.AwaitRestored("events", "id", 200)
		c.Kill("n3", 0)
		c.StartWith("n3", clustertest.NewDisk(vfs.NewMem()))
		c.AwaitHealthy("n1")
		c.Await("n3", 200)
		c.WantNoDifferences()
	})
}

func TestRestoredConnectorStaysOutOfItsGroup(t *testing.T) {
	clustertest.WithBackups(t, 1, nil, func(c *clustertest.Cluster) {
		c.BackUpAround("backup.listed", func() { c.Produce(100, 200); c.Await("n1", 200) })
		c.ReplaceCluster(1)
		c.Restore(api.RestoreRequest{})
		time.Sleep(2 * time.Minute)
		if _, finished := c.Nodes["n1"].Catalog.Cut("app"); finished {
			c.T.Fatal("the restored connector has read records")
		}
		c.AwaitHealthy("n1")
	})
}

func TestSleepingTabletsAreRestoredAsleep(t *testing.T) {
	clustertest.WithBackups(t, 3, func(c *clustertest.Cluster) {
		table := &c.Config.Tables[0]
		table.Columns[0].Type.Kind, table.Range, c.SleepAfter = "date", &configs.Range{Column: "tenant", Every: 7}, time.Second
		table.Range.Late = configs.LateDeadLetter
	}, func(c *clustertest.Cluster) {
		c.AwaitAsleep(2, 0)
		c.BackUp("/local") // only n1 has it
		c.BackUp("/local")
		if t, _ := c.Nodes["n1"].Catalog.Snapshot().Tablet(c.EventsTable().Partitions[0].Tablets[0]); t.Wakes > 0 {
			c.T.Error("the backup woke a tablet")
		}
		c.Must(c.CallNode("n1", http.MethodDelete, "/api/v1/tables/events", nil, nil))
		time.Sleep(5 * time.Second)
		c.Restore(api.RestoreRequest{From: "/local"})
		if asleep, running := c.Asleep("n1"); asleep != 2 || running != 0 {
			c.T.Errorf("%d restored tablets sleep, and %d run", asleep, running)
		}
		c.Await("n2", 100)
		c.Produce(100, 200)
		c.ResumeConnector("app")
		c.Await("n3", 200)
		c.AwaitAsleep(2, 0)
	})
}

func TestRestoreBesideTheOriginal(t *testing.T) {
	clustertest.WithBackups(t, 3, func(c *clustertest.Cluster) {
		c.Config.Connectors[0].HashColumns, c.Config.Connectors[0].HashSecret = []string{"text"}, clustertest.Secret
	}, func(c *clustertest.Cluster) {
		c.BackUp(clustertest.Vault)
		if *newGoldenBackup != "" {
			data, _ := json.MarshalIndent(c.VaultFiles("backups", "objects"), "", "")
			c.Must(os.WriteFile(*newGoldenBackup, data, 0o644))
		}
		for name, data := range c.VaultFiles("backups") {
			if text := string(data); strings.Contains(text, clustertest.Secret) || strings.Contains(text, "YSBzZWNyZXQgb2Yg") { // in base64
				c.T.Errorf("%s has the secret", name)
			}
		}
		c.WantNoRestore(api.RestoreRequest{}, "table events exists")
		c.WantNoRestore(api.RestoreRequest{From: "/elsewhere"}, "node.destinations")
		copied, held := api.RestoreRequest{Table: "events", As: "copy"},
			&clustertest.Trap{Point: "restore.copied", Hold: make(chan struct{})}
		c.ArmTrap(held)
		_, err := c.BeginRestore(copied)
		time.Sleep(time.Second)
		cancelled := c.CallNode("n1", http.MethodDelete, "/api/v1/restore", nil, nil)
		close(held.Hold)
		c.Must(errors.Join(err, cancelled))
		time.Sleep(10 * time.Second)
		if dirs, _ := c.Disks["n2"].List("data/n2/tablets"); len(dirs) != 5 {
			c.T.Errorf("a cancelled restore left the tablets %v", dirs)
		}
		c.AwaitRestored("nyala.dead_letters", "offset", 1)
		_, err = c.Nodes["n1"].System.Commit(c.T.Context(), catalog.RecordPurge{Table: c.EventsTable().ID})
		if got := c.Restore(copied); err != nil || !strings.Contains(got, "events was purged at") {
			c.T.Errorf("got the warnings %q, %v", got, err)
		}
		c.AwaitRestored("copy", "id", 100)
		c.AwaitHealthy("n1")
		table, _ := c.Nodes["n1"].Catalog.Snapshot().Table("copy")
		if l, err := c.Nodes["n1"].Reader.Ledger(c.T.Context(), table.Partitions[0].Tablets[0], 0); err != nil ||
			l[0].Source.Connector != "app-copy" {
			c.T.Errorf("got the ledger %v, %v", l, err)
		}
		c.Produce(100, 200)
		c.ResumeConnector("app-copy")
		c.AwaitRestored("copy", "id", 200)
		c.AwaitRestored("nyala.dead_letters", "offset", 2)
		c.Await("n1", 200)
	})
}

func TestRestoreFollowsARenamedTable(t *testing.T) {
	clustertest.WithBackups(t, 1, nil, func(c *clustertest.Cluster) {
		c.BackUp(clustertest.Vault)
		renamed := strings.NewReplacer("name: events", "name: visits\n    renamed_from: events", "table: events", "table: visits")
		c.Apply(clustertest.Replacing(renamed.Replace(c.Config.ShownDefinition())))
		if got := c.Restore(api.RestoreRequest{Table: "visits", As: "copy"}); !strings.Contains(got, "visits is named events") {
			c.T.Errorf("got the warnings %q", got)
		}
		c.AwaitRestored("copy", "id", 100)
		c.BackUp(clustertest.Vault)
		c.Produce(100, 200)
		c.ReplaceCluster(1)
		c.Restore(api.RestoreRequest{Table: "events", WithoutDefinition: true})
		c.AwaitRestored("events", "id", 100)
		c.Apply(clustertest.Replacing(c.Config.ShownDefinition()))
		c.ResumeConnector("app")
		c.AwaitRestored("events", "id", 200)
	})
}

func TestRestoreRejectsAPendingDropOfAColumn(t *testing.T) {
	addSpare := func(c *clustertest.Cluster) {
		events := &c.Config.Tables[0]
		events.Columns = append(events.Columns, configs.Column{Name: "spare", Type: configs.Type{Kind: "int8"}, Nullable: true})
	}
	clustertest.WithBackups(t, 1, addSpare, func(c *clustertest.Cluster) {
		original, next := c.Config.ShownDefinition(), *c.Config
		next.Tables = slices.Clone(next.Tables)
		events := &next.Tables[0]
		events.Columns, events.DroppedColumns = events.Columns[:len(events.Columns)-1], []string{"spare"}
		c.DelayRevisions(time.Hour)
		_, err := c.Submit("n1", clustertest.Replacing(next.ShownDefinition()))
		c.Must(err)
		c.BackUp(clustertest.Vault)
		c.ReplaceCluster(1)
		c.WantNoRestore(api.RestoreRequest{}, "would drop column spare of table events")

		c.Restore(api.RestoreRequest{WithoutDefinition: true})
		c.Apply(clustertest.Adding(original))
		c.ResumeConnector("app")
		c.Produce(100, 200)
		c.AwaitRestored("events", "spare", 200)
	})
}

// TestGoldenBackup restores a backup of format 1, as release 0.3.0 writes it. The file must
// never be regenerated.
func TestGoldenBackup(t *testing.T) {
	clustertest.WithBackups(t, 1, nil, func(c *clustertest.Cluster) {
		golden := fillVault(c, "testdata/backup-1.json")
		c.ReplaceCluster(1)
		c.WantNoRestore(api.RestoreRequest{}, "--hash-secret-file")
		q := api.RestoreRequest{HashSecrets: []string{clustertest.Secret}}
		for name, data := range golden {
			c.Must(vfs.ReplaceFile(c.Shared, name, append([]byte{^data[0]}, data[1:]...)))
			c.WantNoRestore(q, name+" is damaged")
			c.Must(vfs.ReplaceFile(c.Shared, name, data))
		}
		if got := c.Restore(q); !strings.Contains(got, "cannot continue where") || !strings.Contains(got, "purged rows can return") {
			c.T.Errorf("got the warnings %q", got)
		}
		c.Await("n1", 100)
	})
}

// fillVault writes the files of a golden backup, and returns them by name.
func fillVault(c *clustertest.Cluster, file string) map[string][]byte {
	var golden map[string][]byte
	data, err := os.ReadFile(file)
	c.Must(errors.Join(err, json.Unmarshal(data, &golden)))
	for name, data := range golden {
		c.Must(errors.Join(c.Shared.MkdirAll(path.Dir(name)), vfs.ReplaceFile(c.Shared, name, data)))
	}
	return golden
}

// Release 0.4.0 wrote the ids 0 to 9 and flushed them. It then updated 2 to 4 and deleted 4 to 6, so
// both files have dead rows. The backup must never be regenerated.
func TestGoldenBackupWithDeadRows(t *testing.T) {
	for _, format := range []int{catalog.RollingFormat, catalog.NewestFormat} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC))) // after the backup
			c := clustertest.New(t, 1, 1, 1)
			defer c.StopAll()
			c.AllowVault()
			fillVault(c, "testdata/backup-0.4.0.json")
			c.Formats["n1"] = format
			c.ReplaceCluster(1)
			c.Restore(api.RestoreRequest{})
			check := func() {
				c.AwaitHealthy("n1")
				got, err := c.Table("n1", "revised", "id", "round")
				slices.Sort(got)
				if want := "0|1 1|1 2|2 3|2 7|1 8|1 9|1"; err != nil || strings.Join(got, " ") != want {
					t.Fatalf("format %d: got %q and %v, want %s", format, got, err, want)
				}
			}
			check()
			c.Stop("n1")
			delete(c.Formats, "n1")
			c.Start("n1")
			check()
		})
	}
}

func TestBackupOfANewerFormatIsRejected(t *testing.T) {
	clustertest.WithBackups(t, 1, nil, func(c *clustertest.Cluster) {
		c.BackUp(clustertest.Vault)
		c.Formats["n1"] = catalog.RollingFormat
		c.ReplaceCluster(1)
		c.WantNoRestore(api.RestoreRequest{}, "and the cluster 10: finish the upgrade of all nodes")
	})
}

var newGoldenBackup = flag.String("backup.golden", "", "TestRestoreBesideTheOriginal writes its backup to this new file")
