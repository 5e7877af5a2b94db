package clustertest

// Backups and restores.

import (
	"encoding/json"
	"net/http"
	"net/url"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/store/vfs"
)

// Vault is the destination of backups, and Secret a value that must not appear in them.
const Vault, Secret = "/lake/vault", "a secret of 24 characters"

// AllowVault mounts the shared disk, and allows it as a destination.
func (c *Cluster) AllowVault() {
	if c.Shared == nil {
		c.Shared = vfs.NewFaulty(vfs.NewMem())
	}
	c.Config.Destinations = []configs.Destination{{To: "/lake"}, {To: "/local"}}
}

// WithBackups runs a test on three nodes, with 100 rows and a dead letter.
func WithBackups(t *testing.T, replicas int, adjust func(*Cluster), test func(*Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3, replicas, 1)
		c.AllowVault()
		if adjust != nil {
			adjust(c)
		}
		c.StartAll()
		defer c.StopAll()
		c.ProduceValues("not json")
		c.Produce(0, 100)
		c.Await("n1", 100)
		c.AwaitHealthy("n1")
		test(c)
	})
}

func (c *Cluster) lastEvent(route string, query url.Values, body any) (api.BackupEvent, error) {
	res, err := c.AsAdmin("n1", true).Do(c.T.Context(), http.MethodPost, "/api/v1/"+route, query, body)
	if err != nil {
		return api.BackupEvent{}, err
	}
	defer res.Body.Close()
	for in := json.NewDecoder(res.Body); ; {
		var e api.BackupEvent
		if err := in.Decode(&e); err != nil || e.Step == "" {
			return e, err
		}
	}
}

// BackUp takes a backup, and returns its last event.
func (c *Cluster) BackUp(to string) api.BackupEvent {
	e, err := c.TryBackUp(to)
	if err != nil {
		c.T.Errorf("the backup failed: %v", err)
	}
	return e
}

// TryBackUp is BackUp for a backup that may fail.
func (c *Cluster) TryBackUp(to string) (api.BackupEvent, error) {
	return c.lastEvent("backups", url.Values{"to": {to}}, nil)
}

// BackUpAround takes a backup, and calls meanwhile when it first reaches a failpoint.
func (c *Cluster) BackUpAround(point string, meanwhile func()) {
	held, done := &Trap{Point: point, Hold: make(chan struct{})}, make(chan struct{})
	c.ArmTrap(held)
	go func() { c.BackUp(Vault); close(done) }()
	defer func() { close(held.Hold); <-done }()
	if !held.Await(time.Minute) {
		c.T.Fatalf("no backup reaches %s", point)
	}
	meanwhile()
}

// BeginRestore requests a restore, by default from Vault.
func (c *Cluster) BeginRestore(q api.RestoreRequest) (api.BackupEvent, error) {
	if q.From == "" {
		q.From = Vault
	}
	return c.lastEvent("restore", nil, q)
}

// Restore restores a backup, and waits until the restore has ended.
func (c *Cluster) Restore(q api.RestoreRequest) (warnings string) {
	c.T.Helper()
	e, err := c.BeginRestore(q)
	c.Must(err)
	c.AwaitRestore()
	return strings.Join(e.Warnings, "\n")
}

// AwaitRestore waits until no restore is running.
func (c *Cluster) AwaitRestore() {
	c.T.Helper()
	c.AwaitThat("the restore ends", func() bool { return c.Nodes["n1"].Catalog.Snapshot().Restore == nil })
}

// WantNoRestore expects a restore to be rejected.
func (c *Cluster) WantNoRestore(q api.RestoreRequest, why string) {
	c.T.Helper()
	if _, err := c.BeginRestore(q); err == nil || !strings.Contains(err.Error(), why) {
		c.T.Fatalf("restore %+v: got %v, want %q", q, err, why)
	}
}

// ResumeConnector resumes a connector through the HTTP API.
func (c *Cluster) ResumeConnector(name string) {
	c.Must(c.CallNode("n1", http.MethodPost, "/api/v1/connectors/"+name+"/resume", nil, nil))
}

// AwaitRestored waits until a table has want rows.
func (c *Cluster) AwaitRestored(table, column string, want int) {
	c.T.Helper()
	for range 50 {
		if rows, err := c.Table("n1", table, column); err == nil && len(rows) == want {
			return
		}
		time.Sleep(3 * time.Second)
	}
	c.T.Fatalf("it never happens that %s has %d rows", table, want)
}

// VaultFiles returns the manifests and objects by path.
func (c *Cluster) VaultFiles(dirs ...string) map[string][]byte {
	all := map[string][]byte{}
	for _, dir := range dirs {
		names, _ := c.Shared.List(path.Join(Vault, dir))
		for _, name := range names {
			all[path.Join(Vault, dir, name)], _ = vfs.ReadFile(c.Shared, path.Join(Vault, dir, name))
		}
	}
	return all
}
