package main

// One Nyala node with YCSB's table.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
)

// nyalaWarmUpMax is in seconds. A node has only a cache to fill, and no code to compile.
const nyalaWarmUpMax = 5

const ycsbConfig = `%s
node: {memory: 1GiB}
tables: [{name: %s, columns: [{name: id, type: string}%s], primary_key: [id], hash: {buckets: 4}}]
`

// withNyala runs use on a temporary node.
func withNyala(ctx context.Context, binary string, warmUp int, use func(ycsbServer) error) error {
	dir, err := os.MkdirTemp("", "nyala-compare-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	nodes, err := launch.NewNodes(1, 1, dir)
	if err != nil {
		return err
	}
	config, fields := filepath.Join(dir, "nyala.yaml"), ""
	for i := range 10 {
		fields += fmt.Sprintf(", {name: field%d, type: string, nullable: true}", i)
	}
	if err := os.WriteFile(config, fmt.Appendf(nil, ycsbConfig, nodes.Section("compare", 1), ycsbTable, fields), 0o600); err != nil {
		return err
	}
	defer nodes.Kill()
	nodes[0].Prefix = []string{"env", "-u", "GOGC", "-u", "GOMEMLIMIT"} // settings for the build must not reach the node
	if err := nodes[0].Start(binary, config); err != nil {
		return err
	}
	s := nyalaServer(ctx, binary, nodes[0], min(warmUp, nyalaWarmUpMax))
	if err := nodes.Await(ctx, time.Minute, 100*time.Millisecond, func(context.Context) error {
		_, err := s.count()
		return err
	}); err != nil {
		return err
	}
	return errors.Join(use(s), nodes.Failed())
}

func nyalaServer(ctx context.Context, binary string, node *launch.Node, warmUp int) ycsbServer {
	client := &api.Client{Server: node.HTTP, HTTP: &http.Client{Timeout: runLimit}}
	return ycsbServer{name: binary, pid: node.PID(), warmUp: warmUp,
		binding: []string{"db=NyalaBinding", "nyala.server=" + node.HTTP},
		flush: func() error {
			out, err := exec.CommandContext(ctx, binary, "tablet", "flush", ycsbTable, "--server", node.HTTP).CombinedOutput()
			if err != nil {
				return fmt.Errorf("nyala tablet flush: %w\n%s", err, out)
			}
			return nil
		},
		count: func() (rows int64, err error) {
			err = client.Get(ctx, "/api/v1/tables/"+ycsbTable+"/rows", url.Values{"count": {"true"}}, &rows)
			return rows, err
		},
		profile: func(seconds int) ([]byte, error) {
			response, err := client.Do(ctx, http.MethodGet, "/debug/pprof/profile", url.Values{"seconds": {strconv.Itoa(seconds)}}, nil)
			if err != nil {
				return nil, err
			}
			defer response.Body.Close()
			return io.ReadAll(response.Body)
		}}
}
