package main

// Nyala's nodes and its SQL gateway, as a system of the dashboard.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"nyala/internal/launch"
	"nyala/test/internal/rig"
	"nyala/tools/child"
)

const (
	nyalaTable = `  - name: %s
    columns: [{name: ts, type: timestamp}, {name: id, type: uuid}, {name: user_id, type: int64}, {name: name, type: string},
      {name: url, type: string}, {name: value, type: float64}, {name: device, type: int32}]
    primary_key: [ts, id]
    hash: {columns: [id], buckets: 1}
    range: {column: ts, every: 1d}
`
	// pollEvery is short, because the systems are started many times.
	pollEvery = 50 * time.Millisecond
	// startLimit bounds each wait for a server.
	startLimit = 3 * time.Minute
)

// gatewaySetup says how to start a cluster and its gateway.
type gatewaySetup struct {
	binary string
	env    []string // finds DuckDB and its extensions, and lacks the settings for the build, such as GOGC
	broker string   // "" means none
}

// installGateway installs DuckDB's extensions from Python's packages into home.
func installGateway(ctx context.Context, binary, python, home string) (gatewaySetup, error) {
	env := []string{"HOME=" + home, "PATH=" + filepath.Dir(python) + ":" + os.Getenv("PATH"), "TZ=UTC", "AWS_EC2_METADATA_DISABLED=true"}
	const script = `for name in httpfs avro iceberg; do duckdb -c "INSTALL '$(find "$0" -name $name.duckdb_extension)'"; done`
	cmd := exec.CommandContext(ctx, "sh", "-ec", script, filepath.Join(python, "../../lib"))
	cmd.Env = env
	if out, err := cmd.CombinedOutput(); err != nil {
		return gatewaySetup{}, fmt.Errorf("installing DuckDB's extensions: %w\n%s", err, out)
	}
	return gatewaySetup{binary: binary, env: env}, nil
}

func (s gatewaySetup) contender(nodes int) contender {
	return contender{name: "Nyala, " + english.Plural(nodes, "node", ""), folder: fmt.Sprint("nyala-", nodes), sql: nyalaSQL, warmUps: 5,
		start: func(ctx context.Context, dir string) (database, error) { return s.start(ctx, dir, nodes) }}
}

// runningNyala is a cluster with a gateway, to which it is connected.
type runningNyala struct {
	postgresClient
	cluster *rig.Cluster
	gateway *child.Process
}

// start starts a cluster on the data in dir, if there is any.
func (s gatewaySetup) start(ctx context.Context, dir string, nodes int) (*runningNyala, error) {
	tables := "tables:\n" + fmt.Sprintf(nyalaTable, warmUpTable.name) + fmt.Sprintf(nyalaTable, dashboardTable)
	cluster, err := rig.Configure(rig.Options{Binary: s.binary, Dir: dir, Timeout: startLimit, Nodes: nodes, Memory: "2GiB",
		Kafka: s.broker, Definition: tables})
	if err != nil {
		return nil, err
	}

	n := &runningNyala{cluster: cluster}
	if err := n.startNodes(ctx); err != nil {
		return nil, errors.Join(err, n.stop())
	}
	if err := n.startGateway(ctx, s.env); err != nil {
		return nil, errors.Join(err, n.stop())
	}
	return n, nil
}

func (n *runningNyala) startNodes(ctx context.Context) error {
	for _, node := range n.cluster.Nodes {
		node.Prefix = []string{"env", "-u", "GOGC", "-u", "GOMEMLIMIT"}
		if err := node.Start(); err != nil {
			return err
		}
	}
	return n.wait().Until(ctx, n.cluster.Ready)
}

func (n *runningNyala) startGateway(ctx context.Context, env []string) error {
	ports, err := launch.FreePorts(1)
	if err != nil {
		return err
	}
	address := rig.Loopback(ports[0])
	log := filepath.Join(n.cluster.Dir, "gateway.log")
	servers := strings.Join(n.cluster.Addresses(), ",")
	cmd := exec.Command(n.cluster.Binary, "sql", "--listen", address, "--server", servers)
	cmd.Env = env
	if n.gateway, err = child.StartWithLog(cmd, log); err != nil {
		return err
	}

	w := n.wait()
	w.Abort = func() error {
		return rig.Expect(!n.gateway.Ended(), "the gateway has exited:\n%s", child.Tail(log, 20))
	}
	return n.connect(ctx, w, "postgres://compare@"+address+"/nyala?sslmode=disable&timezone=UTC")
}

func (n *runningNyala) wait() rig.Wait {
	w := n.cluster.Wait()
	w.Every = pollEvery
	return w
}

// load leaves the rows in compacted files on each replica.
func (n *runningNyala) load(ctx context.Context, table, file string) error {
	for _, args := range [][]string{{"load", table, file}, {"tablet", "flush", table}, {"tablet", "compact", table}} {
		if _, err := n.cluster.Any().Run(ctx, args...); err != nil {
			return err
		}
	}
	return n.wait().Until(ctx, n.haveSameFiles)
}

// haveSameFiles returns nil if the followers have adopted their leaders' files.
func (n *runningNyala) haveSameFiles(ctx context.Context) error {
	status, err := n.cluster.Any().CLI().Status(ctx)
	if err != nil {
		return err
	}
	for _, t := range status.Tablets {
		for _, r := range t.Replicas {
			if want := t.Replicas[0].CommittedIndex; r.CommittedIndex != want {
				return fmt.Errorf("tablet %s on %s: got the files of index %d, want %d", t.ID, r.Node, r.CommittedIndex, want)
			}
		}
	}
	return nil
}

func (n *runningNyala) upsert(ctx context.Context, table string, rows []event) error {
	body := bytes.NewReader(jsonLines(rows))
	response, err := n.cluster.Any().Client().Send(ctx, http.MethodPost, "/api/v1/tables/"+table+"/rows", nil, "application/x-ndjson", body)
	if err != nil {
		return err
	}
	return response.Body.Close()
}

func (n *runningNyala) version(ctx context.Context) (string, error) {
	ours, err := nyalaVersion(ctx, n.cluster.Binary)
	if err != nil {
		return "", err
	}
	duckDB, err := n.query(ctx, "select system.main.version()")
	return ours + " with DuckDB " + strings.TrimSpace(duckDB), err
}

func (n *runningNyala) stop() error {
	n.disconnect()
	if n.gateway != nil {
		n.gateway.Kill()
	}
	defer n.cluster.Close()
	return errors.Join(n.cluster.Exited(), launch.Each(n.cluster.Nodes, (*rig.Node).Stop))
}
