package exporter_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// exportingNode returns a node, not yet started, whose table has a uuid and is exported to /lake.
func exportingNode(t *testing.T, export string) *clustertest.Cluster {
	c := clustertest.NewOf(t, 1, 1, 1, withExport(export), kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
	c.Shared = vfs.NewFaulty(vfs.NewMem())
	return c
}

func withExport(keys string) string {
	head, _, _ := strings.Cut(clustertest.Config, "tables:")
	return head + `tables:
  - {name: events, primary_key: [id], hash: {columns: [id], buckets: 1}, columns: [{name: id, type: uuid}]}
connectors: [{name: app, table: events, topics: [app]}]
exports: [{table: events, every: 10s, ` + keys + "}]\n"
}

// exportRecord exports record number n, and returns the nyala.format of all data files.
func exportRecord(c *clustertest.Cluster, n int) (formats []string) {
	c.ProduceValues(fmt.Sprintf(`{"id":"00000000-0000-4000-8000-%012d"}`, n))
	c.AwaitDecided("n1", int64(n))
	c.AwaitExport("n1", time.Now())
	c.WantExported("n1", n)

	names, err := c.Shared.List("/lake/events/data")
	c.Must(err)
	for _, name := range slices.Sorted(slices.Values(names)) {
		f, err := rowset.OpenFile(c.Shared, "/lake/events/data/"+name)
		c.Must(err)
		formats = append(formats, f.Footer()[0].Value)
		c.Must(f.Close())
	}
	return formats
}

// A node of 0.6.0 cannot read portable files, and may take the export over until the format is raised.
func TestExportedFilesBecomePortableAfterTheUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := exportingNode(t, "to: /lake")
		c.Formats["n1"] = catalog.FeatureLastingExports.Format() - 1
		c.StartAll()
		defer c.StopAll()
		exportRecord(c, 1)

		c.Stop("n1")
		delete(c.Formats, "n1")
		c.Start("n1")
		c.AwaitFormat("n1")
		if got := exportRecord(c, 2); !slices.Equal(got, []string{"1", "2"}) {
			t.Errorf("got files of the formats %q, want 1 before the upgrade and 2 after it", got)
		}
	})
}
