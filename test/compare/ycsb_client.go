package main

// Installs and runs YCSB's client, and reads its output.

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"nyala/test/kafka"
	"nyala/tools/child"
)

const (
	ycsbVersion = "0.17.0" // as in ycsb/pom.xml
	ycsbSources = sources + "ycsb"
	javaClient  = "clients/java/src/main/java"
)

//go:embed ycsb/pom.xml
var ycsbPOM []byte

// ycsbClient is an installation of YCSB, HBase, and the classes that use them.
type ycsbClient struct {
	dir       string // temporary, and on the class path
	classpath string
}

// ycsbRun is one run of a workload, in which no operation failed.
type ycsbRun struct {
	operations, inserts int64
	rate                float64            // operations a second
	p99Millis           map[string]float64 // by operation, such as "read"
	cpuMicros, readKB   float64            // of the server, for an operation
}

func installYCSB(ctx context.Context) (*ycsbClient, error) {
	jars, err := kafka.FetchProject(ctx, "", fmt.Sprintf("ycsb-%.6x", sha256.Sum256(ycsbPOM)), ycsbPOM)
	if err != nil {
		return nil, err
	}
	dir, err := os.MkdirTemp("", "nyala-compare-")
	if err != nil {
		return nil, err
	}
	c := &ycsbClient{dir, dir + ":" + ycsbSources + ":" + filepath.Join(jars, "*")}
	err = compileJava(ctx, c.classpath, dir,
		ycsbSources+"/NyalaBinding.java", ycsbSources+"/HBaseBinding.java", ycsbSources+"/HBaseTable.java", sources+"KafkaToHBase.java")
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return c, nil
}

// java returns a JVM with the flags that HBase needs on Java 17.
func (c *ycsbClient) java(args ...string) *exec.Cmd {
	flags := []string{"-cp", c.classpath, "-Djava.io.tmpdir=" + c.dir, "-Djava.net.preferIPv4Stack=true",
		"-Dorg.apache.hbase.thirdparty.io.netty.tryReflectionSetAccessible=true"}
	for _, name := range []string{"java.lang", "java.lang.reflect", "java.nio", "sun.nio.ch", "jdk.internal.misc", "jdk.internal.ref"} {
		flags = append(flags, "--add-opens=java.base/"+name+"=ALL-UNNAMED")
	}
	return exec.Command("java", append(flags, args...)...)
}

// output runs a class, and returns what it prints. The optimizing compiler is off, because it would
// take the server's cores for much of a run.
func (c *ycsbClient) output(ctx context.Context, args ...string) (string, error) {
	log, err := os.Create(c.log())
	if err != nil {
		return "", err
	}
	defer log.Close()
	var out strings.Builder
	cmd := c.java(append([]string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}, args...)...)
	cmd.Stdout, cmd.Stderr = &out, log
	p, err := child.Start(cmd)
	if err != nil {
		return "", err
	}
	defer context.AfterFunc(ctx, p.Kill)()
	if err := p.Wait(); err != nil {
		return "", errors.Join(ctx.Err(), fmt.Errorf("%s: %s\n%s", args[0], child.Cause(err), child.Tail(c.log(), 20)))
	}
	return out.String(), nil
}

func (c *ycsbClient) log() string { return filepath.Join(c.dir, "client.log") }

// run runs the phase -load or -t.
func (c *ycsbClient) run(ctx context.Context, phase string, threads int, properties []string) (ycsbRun, error) {
	args := []string{"site.ycsb.Client", phase, "-threads", strconv.Itoa(threads)}
	for _, p := range append(properties, "workload=site.ycsb.workloads.CoreWorkload", "table="+ycsbTable) {
		args = append(args, "-p", p)
	}
	out, err := c.output(ctx, args...)
	if err != nil {
		return ycsbRun{}, err
	}
	r, err := parseYCSB(out, threads)
	if err != nil {
		return r, fmt.Errorf("%w\n%s", err, child.Tail(c.log(), 20))
	}
	return r, nil
}

// parseYCSB reads lines such as "[READ], Return=OK, 1000". Only they show a failure: YCSB's exit
// status is 0 even if no thread could connect.
func parseYCSB(out string, threads int) (ycsbRun, error) {
	r, finished := ycsbRun{p99Millis: map[string]float64{}}, 0
	for line := range strings.Lines(out) {
		var operation, figure string
		var value float64
		if _, err := fmt.Sscan(strings.ReplaceAll(line, ",", ""), &operation, &figure, &value); err != nil {
			continue
		}
		operation = strings.ToLower(strings.Trim(operation, "[]"))
		switch {
		case operation == "cleanup" && figure == "Operations":
			finished = int(value)
		case operation != "cleanup" && figure == "99thPercentileLatency(us)":
			r.p99Millis[operation] = value / 1000
		case figure == "Throughput(ops/sec)":
			r.rate = value
		case figure == "Return=OK":
			r.operations += int64(value)
			if operation == "insert" {
				r.inserts = int64(value)
			}
		case strings.HasPrefix(figure, "Return="):
			return r, fmt.Errorf("%.0f %s operations ended with %s", value, operation, figure)
		}
	}
	if finished != threads || r.operations == 0 {
		return r, fmt.Errorf("%d of %d threads finished, after %d operations", finished, threads, r.operations)
	}
	return r, nil
}
