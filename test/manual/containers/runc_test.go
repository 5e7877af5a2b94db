//go:build external && linux

package containers

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"nyala/test/internal/rig"
	"nyala/tools/broker"
	"nyala/tools/child"
)

type object = map[string]any

// container is what Compose or Kubernetes asks a runtime for. The image supplies the rest.
type container struct {
	hostname, dnsName string
	pod               string // its name in Kubernetes
	image             string // a directory in built; by default the nodes' image
	args              []any  // replace the image's CMD
	memory            int64
	readOnly          bool
	env               []any // NAME=value
	mounts            []object

	address string // set by start
}

func (c *container) bind(source, target, mode string) {
	c.mounts = append(c.mounts, object{"type": "bind", "source": source, "destination": target, "options": []string{"rbind", mode}})
}

// site is a bridge with containers, a broker, and a hosts file in place of DNS.
type site struct {
	t        *testing.T
	dir      string
	token    string
	all      []*container // the nodes
	gateways []*container // for SQL
	producer *broker.Producer
}

const partitions = 6

func newSite(t *testing.T) *site {
	s := &site{t: t, dir: t.TempDir()}
	b := rig.FakeKafka(t, broker.Options{Topics: []string{"app-events"}, Partitions: partitions,
		Listen: func(string, string) (net.Listener, error) { return net.Listen("tcp", gateway+":9092") }})
	s.producer = rig.Must(broker.NewProducer(broker.ProducerOptions{Brokers: b.Addresses(), Topic: "app-events", Partitions: partitions}))
	t.Cleanup(s.producer.Close)
	t.Cleanup(func() {
		for _, c := range slices.Concat(s.all, s.gateways) {
			s.unplug(c)
			if t.Failed() {
				t.Logf("%s:\n%s", c.hostname, child.Tail(s.log(c), 25))
			}
		}
	})
	return s
}

func (s *site) log(c *container) string { return filepath.Join(s.dir, c.hostname+".log") }

// id is unique on the machine, because it names a control group.
func (s *site) id(c *container) string {
	return fmt.Sprintf("nyala-test-%d-%s", os.Getpid(), c.hostname)
}

func (s *site) runc(args ...string) (string, error) {
	return try(`runc "$@"`, append([]string{"--root", s.dir + "/runc"}, args...)...)
}

// start runs a container at 10.0.0.host, without any capability.
func (s *site) start(c *container, host int) {
	c.address = fmt.Sprint("10.0.0.", host)
	hosts := gateway + " kafka\n"
	for _, other := range s.all {
		hosts += other.address + " " + other.dnsName + "\n" // the resolver skips a line without an address
	}
	rig.Must(0, os.WriteFile(s.dir+"/hosts", []byte(hosts), 0o644))

	image := filepath.Join(built, cmp.Or(c.image, "image"))
	var spec object
	rig.Must(0, json.Unmarshal(rig.Must(os.ReadFile(image+"/config.json")), &spec))
	process := spec["process"].(object)
	process["terminal"], process["noNewPrivileges"], process["capabilities"] = false, true, object{}
	process["env"] = append(process["env"].([]any), c.env...)
	if c.args != nil {
		process["args"] = slices.Concat(process["args"].([]any)[:1], c.args)
	}
	spec["hostname"], spec["root"] = c.hostname, object{"path": image + "/rootfs", "readonly": c.readOnly}
	spec["linux"].(object)["resources"].(object)["memory"] = object{"limit": c.memory}
	own := *c
	own.bind(s.dir+"/hosts", "/etc/hosts", "ro")
	for _, m := range own.mounts {
		spec["mounts"] = append(spec["mounts"].([]any), m)
	}
	bundle := rig.Must(os.MkdirTemp(s.dir, "bundle"))
	rig.Must(0, os.WriteFile(bundle+"/config.json", rig.Must(json.Marshal(spec)), 0o600))
	sh(`runc --root "$1" create --bundle "$2" --pid-file "$2/pid" $3 </dev/null >>"$4" 2>&1 || { cat "$4"; exit 1; }
		pid=$(cat "$2/pid")
		ip link add $5 master hub up type veth peer name eth0 netns $pid address $7
		nsenter --net --target $pid sh -ec "ip link set lo up; ip address add $6/24 dev eth0; ip link set eth0 up"
		runc --root "$1" start $3`,
		s.dir+"/runc", bundle, s.id(c), s.log(c), "to-"+c.hostname, c.address, fmt.Sprintf("02:00:00:00:01:%02x", host))
}

// unplug ends a container as a power cut does: its peers see no closed connection.
func (s *site) unplug(c *container) {
	_, _ = try(`ip link delete $1`, "to-"+c.hostname) // both fail if the container has exited
	_, _ = s.runc("delete", "--force", s.id(c))
}

var stopped = regexp.MustCompile(`"(node|gateway) stopped"`)

// stop sends SIGTERM, and waits for a graceful exit.
func (s *site) stop(c *container) {
	s.t.Helper()
	stops := func() int { return len(stopped.FindAll(rig.Must(os.ReadFile(s.log(c))), -1)) }
	before := stops()
	rig.Must(s.runc("kill", s.id(c), "TERM"))
	await(s.t, c.hostname+" stops", func() error { _, err := s.runc("delete", s.id(c)); return err })
	s.unplug(c)
	if stops() != before+1 {
		s.t.Fatalf("%s did not stop gracefully", c.hostname)
	}
}

// exec runs a command in a container.
func (s *site) exec(c *container, command ...string) (string, error) {
	return s.runc(append([]string{"exec", "--env", "NYALA_TOKEN=" + s.token, s.id(c)}, command...)...)
}

// ingest produces more records, and waits until every node is healthy and has each record once.
func (s *site) ingest(what string) {
	s.t.Helper()
	rig.Must(0, s.producer.Run(s.t.Context(), 5000, 0))
	await(s.t, what, func() error {
		for _, c := range s.all {
			if _, err := s.exec(c, "nyala", "status", "--server", "127.0.0.1:7481", "--ca-file", s.caFile()); err != nil {
				return err
			}
		}
		count, err := s.exec(s.all[0], "nyala", "scan", "events", "--count")
		if want := strconv.FormatInt(s.producer.Acked(), 10); err == nil && count != want {
			err = fmt.Errorf("got %s rows, want %s", count, want)
		}
		return err
	})
	rig.Must(s.exec(s.all[0], "nyala", "verify", "events"))
}

func (s *site) caFile() string {
	if s.token == "" {
		return ""
	}
	return "/etc/nyala/access/ca.crt"
}

// wantConfined checks the node's user, its root file system, and the memory that it has chosen.
func (s *site) wantConfined(c *container, memoryMiB int64) {
	s.t.Helper()
	var state struct{ PID int }
	rig.Must(0, json.Unmarshal([]byte(rig.Must(s.runc("state", s.id(c)))), &state))
	if status := string(rig.Must(os.ReadFile(fmt.Sprintf("/proc/%d/status", state.PID)))); !strings.Contains(status, "Uid:\t65532\t65532") {
		s.t.Errorf("%s does not run as user 65532:\n%s", c.hostname, status)
	}
	if _, err := s.exec(c, "nyala", "debug", "bundle", "--to", "/bundle"); !strings.Contains(fmt.Sprint(err), "read-only file system") {
		s.t.Errorf("a write to the root of %s: got %v", c.hostname, err)
	}
	if want := fmt.Sprintf(`"memory":%d,`, memoryMiB<<20); !strings.Contains(string(rig.Must(os.ReadFile(s.log(c)))), want) {
		s.t.Errorf("the log of %s lacks %s", c.hostname, want)
	}
}
