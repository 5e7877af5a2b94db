package main

// A standalone HBase with YCSB's table.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"nyala/internal/launch"
	"nyala/tools/child"
)

const hbaseVersion = "2.4.17" // as in ycsb/pom.xml

// hbaseSite keeps HBase on loopback and in one directory, where it cannot sync its log.
const hbaseSite = `<configuration>
<property><name>hbase.tmp.dir</name><value>%[1]s/data</value></property>
<property><name>hadoop.tmp.dir</name><value>%[1]s/hadoop</value></property>
<property><name>hbase.zookeeper.quorum</name><value>127.0.0.1</value></property>
<property><name>hbase.zookeeper.property.clientPort</name><value>%[2]d</value></property>
<property><name>hbase.master.hostname</name><value>localhost</value></property>
<property><name>hbase.master.ipc.address</name><value>127.0.0.1</value></property>
<property><name>hbase.master.port</name><value>0</value></property>
<property><name>hbase.master.info.port</name><value>-1</value></property>
<property><name>hbase.unsafe.regionserver.hostname</name><value>localhost</value></property>
<property><name>hbase.regionserver.ipc.address</name><value>127.0.0.1</value></property>
<property><name>hbase.regionserver.port</name><value>0</value></property>
<property><name>hbase.regionserver.info.port</name><value>-1</value></property>
<property><name>hbase.unsafe.stream.capability.enforce</name><value>false</value></property>
<property><name>hbase.wal.provider</name><value>filesystem</value></property>
</configuration>
`

// withHBase runs use on a temporary HBase, whose master, region server and ZooKeeper are one process.
func withHBase(ctx context.Context, c *ycsbClient, warmUp int, use func(ycsbServer) error) error {
	ports, err := launch.FreePorts(1)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(c.dir, "hbase-site.xml"), fmt.Appendf(nil, hbaseSite, c.dir, ports[0]), 0o600); err != nil {
		return err
	}
	log := filepath.Join(c.dir, "hbase.log")
	server, err := child.StartWithLog(c.java("-Xmx1g", "org.apache.hadoop.hbase.master.HMaster", "start"), log)
	if err != nil {
		return err
	}
	defer server.Kill()
	if _, err = c.hbaseTable(ctx, "create"); err == nil { // the client retries until the master is ready
		err = use(hbaseServer(ctx, c, server.PID(), warmUp))
	}
	if err != nil {
		return fmt.Errorf("%w\nHBase's log:\n%s", err, child.Tail(log, 20))
	}
	return nil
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
