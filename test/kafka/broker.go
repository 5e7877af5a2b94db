package kafka

// One broker process in KRaft mode: start, kill, restart, and the end of its output.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"nyala/internal/launch"
	"nyala/tools/child"
)

const (
	host = "127.0.0.1"
	// startWait is the startup timeout of a broker. It needs about 15 s of CPU, which takes minutes
	// on an overloaded machine.
	startWait = 8 * time.Minute
	// stopWait is the timeout for a graceful shutdown of a broker.
	stopWait = 30 * time.Second
	// startTries limits the retries when another process takes a port between its selection and its
	// use.
	startTries = 3
)

// errPortTaken makes Start retry with other ports.
var errPortTaken = errors.New("the port is taken")

// Options configure a broker. The zero value is a good default.
type Options struct {
	Libs      string            // the directory of Kafka's jars; "" means Fetch's default
	Dir       string            // its data directory, which Close keeps; "" means a temporary one
	HeapBytes int64             // 0 means 768 MiB
	Port      int               // the client port; 0 means any free one
	Settings  map[string]string // additions to, or overrides of, server.properties
	Listeners map[string]string // additional host:port by security protocol, such as SASL_SSL
	JavaFlags []string
	ClusterID string // shared by the brokers of one cluster; "" means a random one
}

// Broker is a running or stopped Apache Kafka. It is not safe for concurrent use.
type Broker struct {
	options   Options
	libs, dir string
	broker    int // ports
	control   int
	process   *child.Process // nil while it is not running
	tail      *tail          // the end of the process's output
}

// Start downloads Kafka if necessary, formats a directory, and returns when the broker responds.
func Start(ctx context.Context, o Options) (*Broker, error) {
	if _, err := exec.LookPath("java"); err != nil {
		return nil, fmt.Errorf("kafka: requires a JDK or JRE 17 or later (apt-get install default-jre-headless): %w", err)
	}
	b := &Broker{options: o, dir: o.Dir}
	var err error
	if b.libs, err = Fetch(ctx, o.Libs); err != nil {
		return nil, err
	}
	if b.dir == "" {
		if b.dir, err = os.MkdirTemp("", "nyala-kafka-"); err != nil {
			return nil, fmt.Errorf("kafka: %w", err)
		}
	}
	for range startTries {
		if err = b.begin(ctx); !errors.Is(err, errPortTaken) || o.Port != 0 {
			break
		}
	}
	if err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

// begin chooses ports, formats the directory if necessary, and starts the broker.
func (b *Broker) begin(ctx context.Context) error {
	ports, err := launch.FreePorts(2)
	if err != nil {
		return err
	}
	b.broker, b.control = ports[0], ports[1]
	if b.options.Port != 0 {
		b.broker = b.options.Port
	}
	if err := os.WriteFile(b.file("server.properties"), b.properties(), 0o644); err != nil {
		return fmt.Errorf("kafka: %w", err)
	}
	if err := os.WriteFile(b.file("log4j2.properties"), []byte(logging), 0o644); err != nil {
		return fmt.Errorf("kafka: %w", err)
	}
	format := exec.CommandContext(ctx, "java", b.java("kafka.tools.StorageTool", "format", "--ignore-formatted",
		"--cluster-id="+cmp.Or(b.options.ClusterID, clusterID()), "--config", b.file("server.properties"))...)
	if _, err := os.Stat(filepath.Join(b.file("data"), "meta.properties")); err != nil { // a previously used directory keeps its id
		if out, err := format.CombinedOutput(); err != nil {
			return fmt.Errorf("kafka: format %s: %w\n%s", b.dir, err, out)
		}
	}
	return b.Restart(ctx)
}

// Addr returns the host:port for clients. It never changes for a Broker.
func (b *Broker) Addr() string { return fmt.Sprintf("%s:%d", host, b.broker) }

// Dir returns the directory of its data and settings.
func (b *Broker) Dir() string { return b.dir }

// Restart restarts a stopped or killed broker with the same address and data, and returns when it
// responds.
func (b *Broker) Restart(ctx context.Context) error {
	if b.process != nil {
		return errors.New("kafka: cannot restart a running broker")
	}
	log, err := os.OpenFile(b.file("broker.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return fmt.Errorf("kafka: %w", err)
	}
	b.tail = &tail{log: log, started: make(chan struct{})}
	cmd := exec.Command("java", b.java("kafka.Kafka", b.file("server.properties"))...)
	cmd.Stdout, cmd.Stderr = b.tail, b.tail
	p, err := child.Start(cmd)
	if err != nil {
		return errors.Join(fmt.Errorf("kafka: %w", err), log.Close())
	}
	b.process = p
	if err := b.await(ctx); err != nil {
		return errors.Join(err, b.Kill())
	}
	return nil
}

// await returns when the broker has logged its start and accepts connections.
func (b *Broker) await(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()
	select {
	case <-b.tail.started:
	case <-b.process.Done():
		out := b.tail.String()
		if strings.Contains(out, "Address already in use") {
			return fmt.Errorf("kafka: %s: %w", b.Addr(), errPortTaken)
		}
		return fmt.Errorf("kafka: the broker exited during startup: %s\n%s", child.Cause(b.process.Wait()), out)
	case <-ctx.Done():
		return fmt.Errorf("kafka: the broker has not started: %w\n%s", ctx.Err(), b.tail.String())
	}
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", b.Addr())
	if err != nil {
		return fmt.Errorf("kafka: %w", err)
	}
	return conn.Close()
}

// Stop shuts the broker down gracefully, and kills it after a timeout. Its data is kept.
func (b *Broker) Stop() error {
	if b.process == nil {
		return nil
	}
	err := b.process.Stop(stopWait)
	b.process = nil
	if cerr := b.tail.log.Close(); cerr != nil {
		return fmt.Errorf("kafka: %w", cerr)
	}
	if exit := (*exec.ExitError)(nil); err != nil && !errors.As(err, &exit) { // a JVM exits with status 143 on SIGTERM
		return fmt.Errorf("kafka: broker: %w\n%s", err, b.tail)
	}
	return nil
}

// Kill stops the broker with SIGKILL. Its data is kept.
func (b *Broker) Kill() error {
	if b.process == nil {
		return nil
	}
	b.process.Kill()
	b.process = nil
	return b.tail.log.Close()
}

// Freeze suspends the broker's process, to simulate a hung machine.
func (b *Broker) Freeze() { b.process.Signal(syscall.SIGSTOP) }

// Thaw resumes the broker after Freeze.
func (b *Broker) Thaw() { b.process.Signal(syscall.SIGCONT) }

// Close kills the broker if it is running, and removes its data unless that is in Options.Dir.
func (b *Broker) Close() error {
	err := b.Kill()
	if b.options.Dir == "" {
		err = errors.Join(err, os.RemoveAll(b.dir))
	}
	return err
}

func (b *Broker) file(name string) string { return filepath.Join(b.dir, name) }

func (b *Broker) java(class string, args ...string) []string {
	heap := cmp.Or(b.options.HeapBytes, 768<<20)
	return slices.Concat(b.options.JavaFlags, []string{fmt.Sprintf("-Xmx%dm", heap>>20), "-XX:+UseSerialGC",
		"-Dlog4j2.configurationFile=" + b.file("log4j2.properties"), "-cp", filepath.Join(b.libs, "*"), class}, args)
}

// properties returns server.properties for a single node that is both broker and controller. Its
// internal topics have one replica and few partitions. Topics are never created automatically.
func (b *Broker) properties() []byte {
	set := map[string]string{
		"process.roles":            "broker,controller",
		"node.id":                  "1",
		"controller.quorum.voters": fmt.Sprintf("1@%s:%d", host, b.control),
		"listeners": fmt.Sprintf("PLAINTEXT://%s:%d,CONTROLLER://%s:%d",
			host, b.broker, host, b.control),
		"advertised.listeners":                             fmt.Sprintf("PLAINTEXT://%s:%d", host, b.broker),
		"controller.listener.names":                        "CONTROLLER",
		"listener.security.protocol.map":                   "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"log.dirs":                                         b.file("data"),
		"auto.create.topics.enable":                        "false",
		"group.initial.rebalance.delay.ms":                 "0",
		"offsets.topic.num.partitions":                     "4",
		"offsets.topic.replication.factor":                 "1",
		"transaction.state.log.num.partitions":             "4",
		"transaction.state.log.replication.factor":         "1",
		"transaction.state.log.min.isr":                    "1",
		"broker.session.timeout.ms":                        "4000", // a killed broker can rejoin only after its old session has expired
		"share.coordinator.state.topic.replication.factor": "1",
		"share.coordinator.state.topic.min.isr":            "1",
	}
	for protocol, address := range b.options.Listeners {
		set["listeners"] += "," + protocol + "://" + address
		set["advertised.listeners"] += "," + protocol + "://" + address
		set["listener.security.protocol.map"] += "," + protocol + ":" + protocol
	}
	maps.Copy(set, b.options.Settings)
	var lines []string
	for key, value := range set {
		lines = append(lines, key+"="+value+"\n")
	}
	slices.Sort(lines)
	return []byte(strings.Join(lines, ""))
}

// logging is quiet, except for the line that announces the broker's start (startedLine).
const logging = `status=error
appender.out.type=Console
appender.out.name=out
appender.out.layout.type=PatternLayout
appender.out.layout.pattern=%d{HH:mm:ss,SSS} %p %m (%c)%n
rootLogger.level=warn
rootLogger.appenderRef.out.ref=out
logger.server.name=kafka.server.KafkaRaftServer
logger.server.level=info
`

// clusterID returns a random id in Kafka's format: 16 bytes in URL-safe base64.
func clusterID() string {
	var id [16]byte
	rand.Read(id[:])
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// startedLine is what the broker logs when it is ready.
const startedLine = "Kafka Server started"

// tailBytes is what is kept of the output: enough for a Java exception and its causes.
const tailBytes = 16 << 10

// tail keeps the end of a broker's output, and watches for startedLine.
type tail struct {
	log     *os.File
	started chan struct{} // closed by that line
	mu      struct {
		sync.Mutex
		text []byte
		seen bool
	}
}

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.text = append(t.mu.text, b...)
	if !t.mu.seen && bytes.Contains(t.mu.text, []byte(startedLine)) {
		t.mu.seen = true
		close(t.started)
	}
	if len(t.mu.text) > 2*tailBytes {
		t.mu.text = append(t.mu.text[:0], t.mu.text[len(t.mu.text)-tailBytes:]...)
	}
	return t.log.Write(b)
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(string(t.mu.text))
}
