//go:build external

package conformance

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/clients/internal/install"
	"nyala/test/internal/rig"
	"nyala/tools/broker"
)

// node is the real node, which the runner reaches without a client or the proxy.
type node struct {
	cluster   *rig.Cluster
	address   string
	transport *http.Transport
	tables    chan string // the standard tables that no case is using
	changing  sync.Mutex  // held while the definition is changed
}

// table returns the definition of the standard table, with some settings replaced.
func table(name string, settings object) object {
	definition := object{"name": name, "primary_key": []string{"id"}, "hash": object{"buckets": 1},
		"columns": []object{{"name": "id", "type": "int64"}, {"name": "name", "type": "string", "default": ""}}}
	maps.Copy(definition, settings)
	return definition
}

func tablesSection(tables []object) string {
	text := "tables:\n"
	for _, definition := range tables {
		text += fmt.Sprintf("  - %s\n", encode(definition))
	}
	return text
}

// startNode adds a standard table for each worker, and the table fed with one record from Kafka.
func startNode(t *testing.T, tables []object) *node {
	n := &node{tables: make(chan string, *workers),
		transport: &http.Transport{MaxIdleConnsPerHost: 2 * *workers, IdleConnTimeout: 5 * time.Second, DisableCompression: true}}
	for i := range *workers {
		name := fmt.Sprint("standard_", i)
		tables = append(tables, table(name, nil))
		n.tables <- name
	}
	definition := "connectors: [{name: fed, edition: 2, topics: [fed], table: fed}]\n" + tablesSection(append(tables, table("fed", nil)))
	n.cluster = rig.StartCluster(t, rig.Options{Binary: install.Binary(t), Timeout: 2 * time.Minute, Name: "conformance",
		Kafka: startBroker(t), Definition: definition})
	t.Cleanup(func() { rig.Check(t, n.cluster.Exited()) })
	n.address = n.cluster.Nodes[0].HTTP
	n.cluster.AwaitReady(t)
	return n
}

func startBroker(t *testing.T) string {
	address := rig.FakeKafka(t, broker.Options{Topics: []string{"fed"}, Partitions: 1}).Addresses()[0]
	producer := rig.KafkaClient(t, address)
	rig.Check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "fed", Value: []byte(`{"id": 1, "name": "a"}`)}).FirstErr())
	return address
}

// borrow returns an empty standard table until the end of the test. Creating one would take longer.
func (n *node) borrow(t *testing.T) string {
	name := <-n.tables
	t.Cleanup(func() { n.tables <- name })
	if keys := n.send(t, "GET", name+"/rows?columns=id", nil); len(keys) > 0 {
		n.send(t, "POST", name+"/rows?op=delete", keys)
	}
	return name
}

func (n *node) apply(t *testing.T, tables ...object) {
	file := filepath.Join(t.TempDir(), "table.yaml")
	install.Save(t, file, tablesSection(tables))
	n.change(t, "apply", file, "--add")
}

func (n *node) change(t *testing.T, args ...string) {
	n.changing.Lock()
	defer n.changing.Unlock()
	n.cluster.Nyala(t, append(args, "--yes")...)
}

// send returns the response to a request that must succeed. The path starts with a table's name.
func (n *node) send(t *testing.T, method, path string, body []byte) []byte {
	t.Helper()
	request, err := http.NewRequest(method, "http://"+n.address+"/api/v1/tables/"+path, bytes.NewReader(body))
	rig.Check(t, err)
	response, err := n.transport.RoundTrip(request)
	rig.Check(t, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("%s %s: %s, %v: %.500s", method, path, response.Status, err, text)
	}
	return text
}

// rows returns a table's rows in key order.
func (n *node) rows(t *testing.T, name string, where ...string) []any {
	return decodeLines(t, n.send(t, "GET", name+"/rows?"+url.Values{"order": {"key"}, "where": where}.Encode(), nil))
}

func decodeLines(t *testing.T, text []byte) []any {
	return decode[[]any](t, fmt.Appendf(nil, "[%s]", bytes.ReplaceAll(bytes.TrimSpace(text), []byte("\n"), []byte(","))))
}
