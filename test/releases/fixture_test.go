package releases

// A fixture's folder, and the processes that run on it.

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/tools/broker"
	"nyala/tools/fakeregistry"
)

// fixture is a cluster that a release has left behind, or is about to.
type fixture struct {
	*testing.T
	name     string // such as 0.7.0-killed
	minor    int    // of the release's version
	isKilled bool
	dir      string

	cluster  *rig.Cluster   // set by configure
	listener net.Listener   // the broker's, which responds only after startBroker
	broker   *broker.Broker // set by startBroker
}

// newFixture returns a fixture with an empty folder. The catalog and Iceberg's metadata have absolute
// paths, so the folder is the same on every machine, and a lock makes the tests take turns.
func newFixture(t *testing.T, name string) *fixture {
	f := &fixture{T: t, name: name, isKilled: strings.HasSuffix(name, "-killed"), dir: "/tmp/nyala-fixture-" + name}
	_, err := fmt.Sscanf(name, "0.%d.", &f.minor)
	rig.Check(t, err)

	lock, err := os.OpenFile(f.dir+".lock", os.O_RDONLY|os.O_CREATE, 0o644)
	rig.Check(t, err)
	t.Cleanup(func() { lock.Close() })
	rig.Check(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))

	rig.Check(t, os.RemoveAll(f.dir))
	rig.Check(t, os.MkdirAll(f.path("destinations"), 0o755))
	t.Cleanup(func() { rig.Check(t, os.RemoveAll(f.dir)) })
	return f
}

func (f *fixture) path(names ...string) string { return filepath.Join(f.dir, filepath.Join(names...)) }

// has reports whether the fixture has a file or a folder.
func (f *fixture) has(names ...string) bool {
	_, err := os.Stat(f.path(names...))
	return err == nil
}

func (f *fixture) read(name string) []byte {
	content, err := os.ReadFile(f.path(name))
	rig.Check(f, err)
	return content
}

func (f *fixture) write(name string, content []byte) {
	rig.Check(f, os.MkdirAll(filepath.Dir(f.path(name)), 0o755))
	rig.Check(f, os.WriteFile(f.path(name), content, 0o644))
}

func (f *fixture) archive() string { return filepath.Join("testdata", f.name+".tar.zst") }

// configure writes the nodes' file, and starts the schema registry. minor is that of the binary.
func (f *fixture) configure(binary string, minor int, definition string) {
	f.listener = rig.Must(net.Listen("tcp", "127.0.0.1:0"))
	f.Cleanup(func() { f.listener.Close() })

	o := rig.Options{Binary: binary, Dir: f.dir, Kafka: f.listener.Addr().String(), Definition: definition}
	if f.isKilled {
		o.Nodes = 3
	}
	if minor >= 3 {
		o.Destinations = []string{f.path("destinations")}
	}
	f.cluster = rig.NewCluster(f, o)

	if f.minor >= 2 {
		listener := rig.Must(net.Listen("tcp", "127.0.0.1:0"))
		registry := fakeregistry.Serve(listener)
		f.Cleanup(registry.Close)
		for id, text := range avroSchemas {
			registry.Add(id, text)
		}
		rig.Check(f, f.cluster.Replace("\nkafka:\n", fmt.Sprintf("\nkafka:\n  schema_registry: {url: 'http://%s'}\n", listener.Addr())))
	}
}

// stop stops all nodes at once with SIGTERM.
func (f *fixture) stop() {
	var stopped sync.WaitGroup
	for _, node := range f.cluster.Nodes {
		stopped.Go(func() {
			if err := node.Stop(); err != nil {
				f.Error(err)
			}
		})
	}
	stopped.Wait()
}

// startBroker starts Kafka with the topics in the fixture's folder, and creates further ones.
func (f *fixture) startBroker(topics ...string) {
	f.broker = rig.FakeKafka(f, broker.Options{
		Folder:     f.path("kafka"),
		Topics:     topics,
		Partitions: partitions,
		Listen:     func(string, string) (net.Listener, error) { return f.listener, nil },
	})
	f.Cleanup(f.cluster.Close) // before the broker, whose absence would fill the logs that a failure shows
}

// produce writes those records whose topics exist.
func (f *fixture) produce(records []record) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(f.broker.Addresses()...), kgo.DisableClientMetrics(), kgo.DisableIdempotentWrite(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err != nil {
		return err
	}
	defer client.Close()

	var batch []*kgo.Record
	for _, r := range records {
		if f.broker.End(r.Topic, r.Partition) >= 0 {
			batch = append(batch, &kgo.Record{Topic: r.Topic, Partition: r.Partition, Timestamp: r.Time, Key: r.Key, Value: r.Value})
		}
	}
	return client.ProduceSync(f.Context(), batch...).FirstErr()
}

// awaitCommits waits until some connectors have read their topics to the end.
func (f *fixture) awaitCommits(connectors []string) {
	f.Helper()
	f.cluster.Await(f, "the connectors' commits", func() error {
		for _, name := range connectors {
			for partition := range int32(partitions) {
				commit, end := f.broker.Commit("nyala-"+name, name, partition), f.broker.End(name, partition)
				if commit != end {
					status, _ := f.cluster.Any().CLI().Status(f.Context()) // it only explains the error
					return fmt.Errorf("%s is at %d of %d in partition %d; reasons: %q", name, commit, end, partition, status.Reasons)
				}
			}
		}
		return nil
	})
}

// post sends a request that must succeed.
func (f *fixture) post(path string, query url.Values, body string) {
	f.Helper()
	address := url.URL{Scheme: "http", Host: f.cluster.Any().HTTP, Path: path, RawQuery: query.Encode()}
	response, err := f.cluster.Any().Client().HTTP.Post(address.String(), "application/x-ndjson", strings.NewReader(body))
	rig.Check(f, err)
	defer response.Body.Close()

	text := rig.Must(io.ReadAll(response.Body))
	if response.StatusCode != http.StatusOK {
		f.Fatalf("POST %s: %s: %s", address.RequestURI(), response.Status, text)
	}
}

const deadLetters = "nyala.dead_letters"

// rows returns the rows of a table as sorted lines of JSON. It waits until the node can read them.
func (f *fixture) rows(node *rig.Node, table string) []string {
	f.Helper()
	query := url.Values{"format": {"ndjson"}}
	if table == deadLetters {
		query.Set("columns", "connector,topic,partition,offset,key,value") // the others have times and wordings
	}

	var text []byte
	f.cluster.Await(f, "the rows of "+table, func() error {
		response, err := node.Client().Do(f.Context(), http.MethodGet, "/api/v1/tables/"+table+"/rows", query, nil)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		text, err = io.ReadAll(response.Body)
		return err
	})
	return slices.Sorted(strings.Lines(string(text)))
}

// runExports runs the scheduled exports, if the fixture has any.
func (f *fixture) runExports() {
	f.Helper()
	if f.minor >= 2 && !f.isKilled {
		f.post("/api/v1/exports", nil, "")
	}
}

// offload moves all rows of the table aged to cold storage.
func (f *fixture) offload() {
	f.Helper()
	f.cluster.Nyala(f, "tablet", "offload", "aged")
	f.cluster.AwaitStatus(f, "done with offloading", func(s api.Status) bool {
		return slices.ContainsFunc(s.Tables, func(t api.Table) bool { return t.Name == "aged" && t.ColdBytes > 0 && t.PendingBytes == 0 })
	})
}
