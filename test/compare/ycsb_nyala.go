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
	"strconv"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

const ycsbConfig = `tables: [{name: %s, columns: [{name: id, type: string}%s], primary_key: [id], hash: {buckets: 4}}]
`

// withNyala runs use on a temporary node.
func withNyala(ctx context.Context, binary string, warmUp int, use func(ycsbServer) error) error {
	dir, err := os.MkdirTemp("", "nyala-compare-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	fields := ""
	for i := range 10 {
		fields += fmt.Sprintf(", {name: field%d, type: string, nullable: true}", i)
	}
	c, err := rig.Configure(rig.Options{Binary: binary, Dir: dir, Timeout: time.Minute, Memory: "1GiB",
		Definition: fmt.Sprintf(ycsbConfig, ycsbTable, fields)})
	if err != nil {
		return err
	}
	defer c.Close()
	c.Nodes[0].Prefix = []string{"env", "-u", "GOGC", "-u", "GOMEMLIMIT"} // settings for the build must not reach the node
	if err := c.Nodes[0].Start(); err != nil {
		return err
	}
	s := nyalaServer(ctx, binary, c.Nodes[0], warmUp)
	if err := c.Wait().Until(ctx, func(context.Context) error {
		_, err := s.count()
		return err
	}); err != nil {
		return err
	}
	return errors.Join(use(s), c.Exited())
}

func nyalaServer(ctx context.Context, binary string, node *rig.Node, warmUp int) ycsbServer {
	client := &api.Client{Server: node.HTTP, HTTP: &http.Client{Timeout: runLimit}}
	return ycsbServer{name: binary, pid: node.PID(), warmUp: warmUp,
		binding: []string{"db=NyalaBinding", "nyala.server=" + node.HTTP},
		flush: func() error {
			_, err := node.Run(ctx, "tablet", "flush", ycsbTable)
			return err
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
