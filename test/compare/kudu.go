package main

// A Kudu cluster of one master and three tablet servers, fed by KafkaToKudu.java.

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/internal/launch"
	"nyala/internal/wait"
	"nyala/test/kafka"
	"nyala/tools/child"
	"nyala/tools/perf"
)

const (
	kuduVersion  = "1.18.1" // as in pom.xml
	kuduReplicas = 3
	// emptyMemRowSet is above the size in bytes that Kudu reports for a MemRowSet without rows.
	emptyMemRowSet = 16 << 10
)

//go:embed pom.xml
var pom []byte

// kudu is an installation of Kudu's servers and of the driver's libraries.
type kudu struct {
	jars, home string
	threads    int
}

func installKudu(ctx context.Context) (*kudu, error) {
	jars, err := kafka.FetchProject(ctx, "", "kudu-"+kuduVersion, pom)
	if err != nil {
		return nil, err
	}
	name := "kudu-binary-" + kuduVersion + "-linux-x86_64"
	k := &kudu{jars: jars, home: filepath.Join(jars, name), threads: min(runtime.NumCPU(), partitions)}
	if err := k.unpack(ctx); err != nil {
		return nil, fmt.Errorf("unpacking Kudu: %w", err)
	}
	return k, nil
}

func (k *kudu) system() *system {
	return &system{name: "Kudu", replicas: kuduReplicas, drain: k.drain,
		settings: fmt.Sprintf("release build; 1 master, 3 tablet servers of 4 GiB, 6 tablets, no fsync, no TLS; a Java loop with "+
			"%d threads, Jackson, upserts in batches of 20,000 and the parallel collector; a forced flush at the end", k.threads),
		limits: "Its log is not synced, so a power failure of two servers can lose acknowledged rows. Delivery is at least once: after a " +
			"crash, the loop repeats upserts, and rows briefly return to older values. " +
			"The loop itself has no failover or dead letters"}
}

// unpack extracts the servers from their jar, once. The rename makes that atomic.
func (k *kudu) unpack(ctx context.Context) error {
	if _, err := os.Stat(k.home); err == nil {
		return nil
	}
	partial, err := os.MkdirTemp(k.jars, "partial-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(partial)
	jar := exec.CommandContext(ctx, "jar", "xf", k.home+".jar")
	jar.Dir = partial
	if out, err := jar.CombinedOutput(); err != nil {
		return fmt.Errorf("jar: %w\n%s", err, out)
	}
	home := filepath.Join(partial, filepath.Base(k.home))
	for _, program := range []string{"kudu", "kudu-master", "kudu-tserver"} {
		if err := os.Chmod(filepath.Join(home, "bin", program), 0o755); err != nil {
			return err
		}
	}
	return os.Rename(home, k.home)
}

// command returns one of Kudu's programs. Its libraries must take precedence over the system's,
// because they need each other's symbols.
func (k *kudu) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(k.home, "bin", program), args...)
	cmd.Env = append(os.Environ(), "LD_LIBRARY_PATH="+filepath.Join(k.home, "lib"), "SASL_PATH="+filepath.Join(k.home, "lib", "sasl2"))
	return cmd
}

// kuduServer is the master or a tablet server.
type kuduServer struct {
	dir, rpc string
	webPort  int
}

func (k *kudu) start(s kuduServer, program string, args ...string) (*child.Process, error) {
	log, err := os.Create(s.dir + ".log")
	if err != nil {
		return nil, err
	}
	defer log.Close() // the child has its own descriptor
	cmd := k.command(program, append(args, "--fs_wal_dir="+s.dir, "--fs_data_dirs="+s.dir, "--logtostderr", "--enable_minidumps=false",
		"--rpc_bind_addresses="+s.rpc, "--webserver_interface=127.0.0.1", "--webserver_port="+strconv.Itoa(s.webPort),
		"--rpc_authentication=disabled", "--rpc_encryption=disabled", "--unlock_unsafe_flags", "--unlock_experimental_flags",
		// With the defaults, Kudu requires NTP and probes for a cloud's metadata service.
		"--time_source=system_unsync", "--wall_clock_jump_detection=disabled")...)
	cmd.Stdout, cmd.Stderr = log, log
	return child.Start(cmd)
}

func (k *kudu) drain(ctx context.Context, b backlog) (version string, d perf.Drained, err error) {
	err = k.withCluster(ctx, nil, func(dir, master string, processes []*child.Process, flush func() error) (err error) {
		classpath := dir + ":" + filepath.Join(k.jars, "*")
		if err := compileJava(ctx, classpath, dir, sources+"KafkaToKudu.java"); err != nil {
			return err
		}
		cmd := exec.Command("java", "-Xmx3g", "-XX:+UseParallelGC", "-cp", classpath, "KafkaToKudu",
			b.broker, topic, newGroup(), strconv.Itoa(partitions), strconv.Itoa(k.threads), master, strconv.Itoa(kuduReplicas), kuduVersion)
		version, d, err = drive(ctx, cmd, dir, processes, flush)
		return err
	})
	return version, d, err
}

// withCluster runs use on a temporary cluster, whose tablet servers get further flags.
func (k *kudu) withCluster(ctx context.Context, flags []string,
	use func(dir, master string, processes []*child.Process, flush func() error) error) error {
	ports, err := launch.FreePorts(2 * (1 + kuduReplicas))
	if err != nil {
		return err
	}
	dir, err := os.MkdirTemp("", "nyala-compare-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	var servers []kuduServer
	var processes []*child.Process
	for i := range 1 + kuduReplicas {
		servers = append(servers, kuduServer{filepath.Join(dir, strconv.Itoa(i)), fmt.Sprintf("127.0.0.1:%d", ports[2*i]), ports[2*i+1]})
		program, args := "kudu-master", []string(nil)
		if i > 0 {
			program, args = "kudu-tserver", []string{"--tserver_master_addrs=" + servers[0].rpc, "--memory_limit_hard_bytes=4294967296",
				"--maintenance_manager_num_threads=2", "--maintenance_manager_polling_interval_ms=50"}
			args = append(args, flags...)
		}
		p, err := k.start(servers[i], program, args...)
		if err != nil {
			return err
		}
		defer p.Kill()
		processes = append(processes, p)
	}
	err = use(dir, servers[0].rpc, processes, func() error {
		var flushes errgroup.Group
		for _, s := range servers[1:] {
			flushes.Go(func() error { return k.flush(ctx, s) })
		}
		return flushes.Wait()
	})
	for i, p := range processes {
		if p.Ended() {
			err = errors.Join(err, fmt.Errorf("server %d exited: %s\n%s", i, child.Cause(p.Wait()), child.Tail(servers[i].dir+".log", 10)))
		}
	}
	return err
}

// flush moves a tablet server's rows to DiskRowSets. Kudu has no command for it, so this lowers
// the size at which it flushes.
func (k *kudu) flush(ctx context.Context, s kuduServer) error {
	threshold := func(mb string) error {
		if out, err := k.command("kudu", "tserver", "set_flag", s.rpc, "flush_threshold_mb", mb, "--force").CombinedOutput(); err != nil {
			return fmt.Errorf("kudu tserver set_flag: %w\n%s", err, out)
		}
		return nil
	}
	if err := threshold("0"); err != nil {
		return err
	}
	// The metrics are not one snapshot, so a single response could miss a flush that is starting.
	for quiet := 0; quiet < 2; quiet++ {
		if !wait.Sleep(ctx, 50*time.Millisecond) {
			return ctx.Err()
		}
		busy, err := s.flushing()
		if err != nil {
			return fmt.Errorf("metrics of %s: %w", s.rpc, err)
		}
		if busy {
			quiet = -1
		}
	}
	return threshold("1024") // its default
}

// flushing reports whether a tablet has rows in memory.
func (s kuduServer) flushing() (bool, error) {
	client := http.Client{Timeout: time.Minute}
	response, err := client.Get(fmt.Sprintf("http://127.0.0.1:%d/metrics?metrics=memrowset_size,flush_mrs_running", s.webPort))
	if err != nil {
		return false, err
	}
	defer response.Body.Close()
	var tablets []struct {
		Metrics []struct {
			Name  string
			Value int64
		}
	}
	if err := json.NewDecoder(response.Body).Decode(&tablets); err != nil {
		return false, err
	}
	if len(tablets) == 0 {
		return false, errors.New("no tablets")
	}
	for _, t := range tablets {
		for _, m := range t.Metrics {
			if m.Name == "memrowset_size" && m.Value > emptyMemRowSet || m.Name == "flush_mrs_running" && m.Value > 0 {
				return true, nil
			}
		}
	}
	return false, nil
}
