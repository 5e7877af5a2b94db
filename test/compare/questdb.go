package main

// A QuestDB server, and the loop that feeds it from Kafka.

import (
	"context"
	"crypto/sha256"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"

	"nyala/internal/launch"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
	"nyala/tools/child"
	"nyala/tools/perf"
)

const questDBVersion = "9.3.4" // as in questdb/pom.xml

//go:embed questdb/pom.xml
var questDBPOM []byte

// questDB is an installation of QuestDB's server and of the driver's libraries.
type questDB struct{ classpath string }

func installQuestDB(ctx context.Context) (questDB, error) {
	jars, err := kafka.FetchProject(ctx, "", fmt.Sprintf("questdb-%.6x", sha256.Sum256(questDBPOM)), questDBPOM)
	return questDB{classpath: filepath.Join(jars, "*")}, err
}

// runningQuestDB is a server, to which it is connected.
type runningQuestDB struct {
	postgresClient
	process *child.Process
	http    string // its address
}

// start starts a server on the data in dir, if there is any. It can read the files below imports.
// It listens only on loopback and sends no telemetry. Its other settings are the defaults, with the
// collector that its own script chooses.
func (q questDB) start(ctx context.Context, dir, imports string) (*runningQuestDB, error) {
	ports, err := launch.FreePorts(2)
	if err != nil {
		return nil, err
	}
	server := &runningQuestDB{http: rig.Loopback(ports[0])}
	postgres := rig.Loopback(ports[1])

	// It unpacks its native libraries at each start, and they must not pile up.
	libraries := filepath.Join(dir, "libraries")
	if err := errors.Join(os.RemoveAll(libraries), os.Mkdir(libraries, 0o755)); err != nil {
		return nil, err
	}

	cmd := exec.Command("java", "-XX:+UseParallelGC", "-Djava.io.tmpdir="+libraries, "-cp", q.classpath, "io.questdb.ServerMain", "-d", dir)
	cmd.Env = append(os.Environ(), "QDB_HTTP_NET_BIND_TO="+server.http, "QDB_PG_NET_BIND_TO="+postgres, "QDB_CAIRO_SQL_COPY_ROOT="+imports,
		"QDB_HTTP_MIN_ENABLED=false", "QDB_LINE_TCP_ENABLED=false", "QDB_LINE_UDP_ENABLED=false",
		"QDB_TELEMETRY_ENABLED=false", "QDB_TELEMETRY_DISABLE_COMPLETELY=true")
	log := filepath.Join(dir, "questdb.log")
	if server.process, err = child.StartWithLog(cmd, log); err != nil {
		return nil, err
	}

	w := rig.Wait{Timeout: startLimit, Every: pollEvery}
	w.Abort = func() error {
		return rig.Expect(!server.process.Ended(), "QuestDB has exited:\n%s", child.Tail(log, 20))
	}
	if err := server.connect(ctx, w, "postgres://admin:quest@"+postgres+"/qdb?sslmode=disable"); err != nil { // its default login
		server.process.Kill()
		return nil, err
	}
	return server, nil
}

func (q *runningQuestDB) stop() error {
	q.disconnect()
	if q.process.Ended() {
		return fmt.Errorf("QuestDB has exited: %s", child.Cause(q.process.Wait()))
	}
	_ = q.process.Stop(startLimit) // a JVM reports SIGTERM as a failure
	return nil
}

func (q questDB) system() *system {
	threads := min(runtime.NumCPU(), partitions)
	return &system{name: "QuestDB", replicas: 1,
		settings: fmt.Sprintf("a WAL table with DEDUP UPSERT KEYS, partitions of an hour, no fsync; a Java loop with %d threads, Jackson, "+
			"and its client's line protocol over HTTP in batches of 20,000; the parallel collector in both", threads),
		limits: "It has no replicas here, and a power failure can lose acknowledged rows. Its columns are not compressed",
		drain: func(ctx context.Context, b backlog) (string, perf.Drained, error) {
			d, err := q.drain(ctx, b, threads)
			return questDBVersion, d, err
		}}
}

func (q questDB) drain(ctx context.Context, b backlog, threads int) (d perf.Drained, err error) {
	dir, err := os.MkdirTemp("", "nyala-compare-")
	if err != nil {
		return d, err
	}
	defer os.RemoveAll(dir)
	if err := compileJava(ctx, q.classpath, dir, sources+"KafkaToQuestDB.java"); err != nil {
		return d, err
	}

	server, err := q.start(ctx, dir, dir)
	if err != nil {
		return d, err
	}
	cmd := exec.Command("java", "-Xmx3g", "-XX:+UseParallelGC", "-Djava.io.tmpdir="+dir, "-cp", dir+":"+q.classpath, "KafkaToQuestDB",
		b.broker, topic, newGroup(), strconv.Itoa(partitions), strconv.Itoa(threads), server.http)
	_, d, err = drive(ctx, cmd, dir, []*child.Process{server.process}, nil) // a row is readable only once it is in the columns' files
	return d, errors.Join(err, server.stop())
}
