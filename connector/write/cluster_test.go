package write_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
)

// startWithTable starts one node without a connector. table has the keys of the table events.
func startWithTable(t *testing.T, table string) *clustertest.Cluster {
	head, _, _ := strings.Cut(clustertest.Config, "tables:")
	config := head + "node: {memory: 512MiB}\ntables: [{name: events, " + table + "}]\n"
	c := clustertest.NewOf(t, 1, 1, 1, config, kfake.NumBrokers(1), kfake.Ports(9092))
	c.Flush = node.FlushOptions{}
	c.StartAll()
	c.AwaitFormat("n1")
	return c
}
