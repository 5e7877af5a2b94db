package main

// HBase with YCSB's table.

import (
	"context"
	"strconv"
	"strings"

	"nyala/tools/child"
)

// withHBaseTable runs use on a temporary HBase that has YCSB's table.
func withHBaseTable(ctx context.Context, c *ycsbClient, warmUp int, use func(ycsbServer) error) error {
	return withHBase(c, []string{"-Xmx1g"}, func(server *child.Process) error {
		if _, err := c.hbaseTable(ctx, "create"); err != nil {
			return err
		}
		return use(hbaseServer(ctx, c, server.PID(), warmUp))
	})
}

func hbaseServer(ctx context.Context, c *ycsbClient, pid, warmUp int) ycsbServer {
	return ycsbServer{name: "HBase " + hbaseVersion, pid: pid, warmUp: warmUp,
		binding: []string{"db=HBaseBinding"},
		flush: func() error {
			_, err := c.hbaseTable(ctx, "flush")
			return err
		},
		count: func() (int64, error) {
			out, err := c.hbaseTable(ctx, "count")
			if err != nil {
				return 0, err
			}
			return strconv.ParseInt(strings.TrimSpace(out), 10, 64)
		}}
}

// hbaseTable runs a command of HBaseTable.java.
func (c *ycsbClient) hbaseTable(ctx context.Context, command string) (string, error) {
	return c.output(ctx, "HBaseTable", command, ycsbTable)
}
