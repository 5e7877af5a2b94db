package main

// A standalone HBase, and the loop that feeds it from Kafka.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"

	"nyala/internal/launch"
	"nyala/tools/child"
	"nyala/tools/perf"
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

// withHBase runs use on a temporary HBase, whose master, region server and ZooKeeper are one JVM
// with the given flags. It may not be ready yet, but its clients retry until it is.
func withHBase(c *ycsbClient, flags []string, use func(server *child.Process) error) error {
	ports, err := launch.FreePorts(1)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(c.dir, "hbase-site.xml"), fmt.Appendf(nil, hbaseSite, c.dir, ports[0]), 0o600); err != nil {
		return err
	}
	log := filepath.Join(c.dir, "hbase.log")
	server, err := child.StartWithLog(c.java(append(flags, "org.apache.hadoop.hbase.master.HMaster", "start")...), log)
	if err != nil {
		return err
	}
	defer server.Kill()
	if err := use(server); err != nil {
		return fmt.Errorf("%w\nHBase's log:\n%s", err, child.Tail(log, 20))
	}
	return nil
}

func hbaseSystem() *system {
	threads := min(runtime.NumCPU(), partitions)
	return &system{name: "HBase", replicas: 1,
		settings: fmt.Sprintf("standalone with 4 GiB, 4 salted regions, a cell for each field, FAST_DIFF, no fsync; a Java loop with "+
			"%d threads, Jackson and a BufferedMutator; the parallel collector in both; a forced flush at the end", threads),
		limits: "It runs without HDFS, so it has no replicas, and a power failure can lose acknowledged rows. Delivery is at least once. " +
			"Its files are not columnar, and the export to Parquet is not counted",
		drain: func(ctx context.Context, b backlog) (version string, d perf.Drained, err error) {
			c, err := installYCSB(ctx)
			if err != nil {
				return "", d, err
			}
			defer os.RemoveAll(c.dir)
			flags := []string{"-Xms4g", "-Xmx4g", "-XX:+UseParallelGC"}
			err = withHBase(c, flags, func(server *child.Process) (err error) {
				cmd := c.java("-Xmx3g", "-XX:+UseParallelGC", "KafkaToHBase",
					b.broker, topic, newGroup(), strconv.Itoa(partitions), strconv.Itoa(threads))
				version, d, err = drive(ctx, cmd, c.dir, []*child.Process{server}, nil)
				return err
			})
			return version, d, err
		}}
}
