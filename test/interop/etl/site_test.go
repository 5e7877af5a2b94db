//go:build external

package etl

// The servers that all cases share, and the cases' tables.

import (
	"context"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"nyala/test/foreign"
	"nyala/test/internal/hdfsserver"
	"nyala/test/internal/rig"
	"nyala/test/internal/s3server"
	"nyala/test/internal/self"
	"nyala/test/internal/spark"
	"nyala/test/kafka"
)

func TestMain(m *testing.M) { self.Main(m) }

// TestETL runs its cases in turn, because they kill nodes and stop the broker.
func TestETL(t *testing.T) {
	s := startSite(t)
	t.Run("hourly job", s.hourlyJob)
	t.Run("held markers", s.heldMarkers)
	t.Run("racing readers", s.racingReaders)
	t.Run("overtaken readers", s.overtakenReaders)
}

// site is a cluster with the programs before and after it.
type site struct {
	*rig.Cluster
	broker *kafka.Broker
	hdfs   *hdfsserver.Server
	s3     *s3server.Server
	spark  *spark.Session

	s3Address string
	duckDBEnv []string
}

func startSite(t *testing.T) *site {
	s := &site{s3Address: rig.Loopback(rig.FreePort(t)), duckDBEnv: rig.Must(foreign.DuckDB())}
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": s3server.AccessKey, "AWS_SECRET_ACCESS_KEY": s3server.SecretKey, "AWS_SESSION_TOKEN": "",
		"AWS_REGION": "us-east-1", "AWS_ENDPOINT_URL_S3": "http://" + s.s3Address, "AWS_EC2_METADATA_DISABLED": "true",
	} {
		t.Setenv(name, value)
	}

	s.hdfs = hdfsserver.Start(t, hdfsserver.Options{})
	addresses := spark.S3A(s.s3Address, s3server.AccessKey, s3server.SecretKey)
	addresses["spark.hadoop.fs.defaultFS"] = "hdfs://" + s.hdfs.RPC[0]
	s.spark = spark.Start(t, spark.V33, addresses)
	s.broker = rig.Kafka(t, kafka.Options{JavaFlags: []string{rig.QuickJava}})
	s.s3 = s3server.Start(t, t.TempDir(), s.s3Address)

	s.Cluster = rig.StartCluster(t, rig.Options{
		Binary: self.Binary(t), Nodes: 3, Memory: "1GiB", Kafka: s.broker.Addr(),
		Destinations: []string{s.hdfs.Destination(), "s3://" + s3server.Bucket},
	})
	s.AwaitHealthy(t)
	s.spark.Must(t, "select 1")
	return s
}

const tableDefinition = `
tables:
  - name: NAME
    columns:
      - {name: id, type: int64}
      - {name: event_time, type: timestamp}
      - {name: amount, type: int64}
      - {name: payload, type: string}
    primary_key: [id, event_time]
    hash: {columns: [id], buckets: 2}
connectors:
  - {name: NAME, edition: 2, topics: [NAME], table: NAME, write: changes, timestamp_unit: us}
`

// addTable creates a topic, a table and a connector with one name, and returns a producer for them.
func (s *site) addTable(t *testing.T, name string) *producer {
	t.Helper()
	rig.Check(t, kafka.CreateTopic(t.Context(), s.broker.Addr(), name, 3))
	s.add(t, strings.ReplaceAll(tableDefinition, "NAME", name))
	return newProducer(t, s.broker.Addr(), name)
}

// add applies a part of a definition.
func (s *site) add(t *testing.T, definition string) {
	t.Helper()
	apply := s.Any().CLI().Command(t.Context(), "apply", "-", "--add", "--yes")
	apply.Stdin = strings.NewReader(definition)
	if out, err := apply.CombinedOutput(); err != nil {
		t.Fatalf("nyala apply: %v\n%s\n%s", err, out, definition)
	}
}

// awaitTable waits until a table has all records that have been produced.
func (s *site) awaitTable(t *testing.T, table string) {
	t.Helper()
	s.Nyala(t, "wait", table, "--through", "now", "--timeout", s.Timeout.String())
}

// exportNow writes the changes that the exports of a table would let wait.
func exportNow(ctx context.Context, through *rig.Node, table string) error {
	response, err := through.Client().Do(ctx, http.MethodPost, "/api/v1/exports", url.Values{"table": {table}}, nil)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

// flush waits until the folders of a table have all records that have been produced.
func (s *site) flush(t *testing.T, table string) {
	t.Helper()
	s.awaitTable(t, table)
	s.Await(t, "an export", func() error { return exportNow(t.Context(), s.Any(), table) })
}

// repeat calls step again and again on another goroutine. The returned function waits for its last
// call, and so does the end of the test.
func repeat(t *testing.T, step func() error) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		for ctx.Err() == nil {
			if err := step(); err != nil && t.Context().Err() == nil {
				t.Error(err)
				return
			}
		}
	}()

	stop = func() {
		cancel()
		<-stopped
	}
	t.Cleanup(stop)
	return stop
}
