//go:build external

package hbase

// The programs in Java: HBase, its Kafka proxy and the workload.

import (
	"bufio"
	"context"
	"crypto/sha256"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

var proxySource = flag.String("proxy", "", "the absolute `path` of a checkout of apache/hbase-connectors, to run its Kafka proxy")

// settings keep HBase on loopback and in one directory. The default local file system buffers what
// it has not checksummed, which would hide the end of the WAL from replication.
const settings = `<configuration>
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
<property><name>fs.file.impl</name><value>org.apache.hadoop.fs.RawLocalFileSystem</value></property>
<property><name>hbase.client.retries.number</name><value>40</value></property>
<property><name>replication.source.sleepforretries</name><value>200</value></property>
<property><name>replication.source.maxretriesmultiplier</name><value>5</value></property>
</configuration>
`

const logging = `log4j.rootLogger=WARN,out
log4j.appender.out=org.apache.log4j.ConsoleAppender
log4j.appender.out.target=System.err
log4j.appender.out.layout=org.apache.log4j.SimpleLayout
`

// hbase is a standalone HBase with ZooKeeper, and the process of Workload.java.
type hbase struct {
	t         *testing.T
	dir       string // has the classes and the settings
	classpath string
	server    *rig.Server
	commands  io.Writer
	responses chan struct{} // closed when the workload exits
}

func startHBase(ctx context.Context, t *testing.T, seed int) *hbase {
	pom := rig.Must(os.ReadFile("pom.xml"))
	libs := rig.Must(kafka.FetchProject(ctx, "", fmt.Sprintf("hbase-%.6x", sha256.Sum256(pom)), pom))
	h := &hbase{t: t, dir: t.TempDir(), responses: make(chan struct{}, 1)}
	h.classpath = h.dir + ":" + filepath.Join(libs, "*")
	zooKeeper := rig.FreePort(h.t)
	rig.Check(t, os.WriteFile(filepath.Join(h.dir, "hbase-site.xml"), fmt.Appendf(nil, settings, h.dir, zooKeeper), 0o644))
	rig.Check(t, os.WriteFile(filepath.Join(h.dir, "log4j.properties"), []byte(logging), 0o644))
	h.compile()
	h.server = rig.StartServer(h.t, "HBase", h.java("org.apache.hadoop.hbase.master.HMaster", "start"))
	deadline, _ := ctx.Deadline()
	h.server.AwaitListening(t, time.Until(deadline), rig.Loopback(zooKeeper))

	workload := h.java("Workload", strconv.Itoa(seed))
	h.commands = rig.Must(workload.StdinPipe())
	lines := bufio.NewScanner(rig.Must(workload.StdoutPipe()))
	rig.StartServer(h.t, "workload", workload)
	go func() {
		defer close(h.responses)
		for lines.Scan() {
			h.responses <- struct{}{}
		}
	}()
	return h
}

func (h *hbase) compile() {
	sources := []string{"Workload.java", "Feed.java"}
	if *proxySource != "" {
		const inPackage = "org/apache/hadoop/hbase/kafka/*.java"
		schema := filepath.Join(*proxySource, "kafka/hbase-kafka-model/src/main/avro/HbaseKafkaEvent.avro")
		output(h.t, exec.Command("java", rig.QuickJava, "-cp", h.classpath, "Generate.java", schema, h.dir))
		sources = slices.Concat(sources, rig.Must(filepath.Glob(filepath.Join(h.dir, inPackage))),
			rig.Must(filepath.Glob(filepath.Join(*proxySource, "kafka/hbase-kafka-proxy/src/main/java", inPackage))))
	}
	flags := []string{"-J" + rig.QuickJava, "-encoding", "UTF-8", "-proc:none", "-cp", h.classpath, "-d", h.dir,
		"-sourcepath", ".:../../../clients/java/src/main/java"}
	output(h.t, exec.Command("javac", append(flags, sources...)...))
}

func (h *hbase) java(args ...string) *exec.Cmd {
	flags := []string{rig.QuickJava, "-XX:+UseSerialGC", "-Xmx768m", "-Djava.net.preferIPv4Stack=true", "-Djava.io.tmpdir=" + h.dir,
		"-Dorg.apache.hbase.thirdparty.io.netty.tryReflectionSetAccessible=true", "-cp", h.classpath}
	for _, name := range []string{"java.lang", "java.lang.reflect", "java.nio", "sun.nio.ch", "jdk.internal.misc"} {
		flags = append(flags, "--add-opens=java.base/"+name+"=ALL-UNNAMED")
	}
	return exec.Command("java", append(flags, args...)...)
}

// startProxy takes the arguments that follow "hbase-connectors-daemon.sh start kafkaproxy".
func (h *hbase) startProxy(args []string) {
	program := []string{"Feed"}
	if *proxySource != "" {
		program = []string{"org.apache.hadoop.hbase.kafka.KafkaProxy", "-Dhbase.regionserver.info.port=-1",
			fmt.Sprint("-Dhbase.regionserver.port=", rig.FreePort(h.t))}
	}
	rig.StartServer(h.t, "the proxy", h.java(append(program, args...)...))
}

// begin sends a command to the workload, and returns a function that waits until it is complete.
func (h *hbase) begin(ctx context.Context, command string) (wait func()) {
	rig.Must(fmt.Fprintln(h.commands, command))
	return func() {
		select {
		case _, running := <-h.responses:
			if !running {
				h.t.Fatalf("%s: the workload has exited", command)
			}
		case <-h.server.Done():
			h.t.Fatalf("%s: HBase has exited", command)
		case <-ctx.Done():
			h.t.Fatalf("%s: %v", command, ctx.Err())
		}
	}
}

func (h *hbase) do(ctx context.Context, command string) { h.begin(ctx, command)() }

func output(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
	return string(out)
}
