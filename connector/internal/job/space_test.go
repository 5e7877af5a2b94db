package job_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/connector/load"
	"nyala/store/vfs"
)

func TestJobsCheckSpaceFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, shared := clustertest.New(t, 1, 1, 1), vfs.NewMem()
		shared.SetTotal(24 << 10)
		c.Shared = vfs.NewFaulty(shared)
		c.AllowVault()
		c.StartAll()
		defer c.StopAll()
		c.AwaitRevision(1)
		c.Produce(0, 12000)
		c.Await("n1", 12000)
		wantNoSpace := func(err error, job string) {
			t.Helper()
			if !strings.Contains(fmt.Sprint(err), job+" needs about") {
				t.Errorf("%s: got %v", job, err)
			}
		}

		_, err := c.TryBackUp(clustertest.Vault)
		wantNoSpace(err, "the backup")
		c.Apply(clustertest.Adding("exports: [{table: events, to: /lake, every: 1h}]"))
		c.AwaitStatusText(true, "the export needs about")
		shared.SetTotal(0)
		c.BackUp(clustertest.Vault)

		rebuild := c.Rebuilding("[tenant, id]", "[id]")
		rebuild.DryRun = true
		plan, err := c.Submit("n1", rebuild)
		text := fmt.Sprint(plan.Warnings)
		if !strings.Contains(text, "n1 unknown") || !strings.Contains(text, "12,000 rows takes roughly") {
			t.Errorf("got the plan %s, %v", text, err)
		}

		c.LeaveFree("n1", 20<<10)
		rebuild.DryRun = false
		_, err = c.Submit("n1", rebuild)
		wantNoSpace(err, "the rebuild of table events")
		_, err = c.BeginRestore(api.RestoreRequest{Table: "events", As: "copy"})
		wantNoSpace(err, "the restore")
		wantNoSpace(loadRandomRows(c), "it")
	})
}

// loadRandomRows loads 2 MB that do not compress.
func loadRandomRows(c *clustertest.Cluster) error {
	l, err := load.New(c.T.Context(), load.Options{Table: "events", Progress: func(_, _ int64) {},
		Connect: func(context.Context) (*api.Client, error) { return c.AsAdmin("n1", true), nil }})
	c.Must(err)
	file, text, random := []byte("tenant,id,kafka_partition,kafka_offset,text\n"), make([]byte, 1000), rand.NewChaCha8([32]byte{})
	for id := range 2000 {
		random.Read(text)
		file = fmt.Appendf(file, "0,%d,0,0,%x\n", id, text)
	}
	_, err = l.Load(c.T.Context(), io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file))))
	return err
}
