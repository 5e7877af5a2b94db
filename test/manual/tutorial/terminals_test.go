package tutorial

import (
	"context"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"

	"nyala/test/internal/rig"
	"nyala/tools/child"
)

var (
	// opensTerminal matches a command that runs until it is stopped. One group has its name.
	opensTerminal = regexp.MustCompile(`^(?:nyala run .*--node (\w+)|nyala demo (broker).*|python3 (service)\.py|nyala (sql) --listen .*)\n`)
	stopsNode     = regexp.MustCompile(`^# Stop (\w+) .*Ctrl-C`)

	// listeners are the addresses of the programs that are not nodes.
	listeners = map[string]string{"broker": brokerAddress, "service": serviceAddress, "sql": gatewayAddress}
)

const (
	killsNode   = "kill -KILL $PID\n"
	withoutFile = "nyala run --brokers " // starts the node n1
)

// terminalAction returns what to do for a line that starts or stops a background program, or nil.
func (r *reader) terminalAction(line string) func() {
	if m := opensTerminal.FindStringSubmatch(line); m != nil {
		return func() { r.start(strings.Join(m[1:], ""), line) }
	}
	switch m := stopsNode.FindStringSubmatch(line); {
	case strings.HasPrefix(line, withoutFile):
		return func() { r.start("n1", line) }
	case line == killsNode:
		return func() { r.kill("n1") }
	case m == nil:
		return nil
	case m[1] == "all":
		return r.stopNodes
	default:
		return func() { r.stop(m[1]) }
	}
}

func (r *reader) log(name string) string { return filepath.Join(r.dir, name+".log") }

// start runs a command in the background. It waits until the program listens, unless it is a node:
// the pages wait for those themselves.
func (r *reader) start(name, command string) {
	if r.terminals[name] != nil {
		r.Fatalf("%s is already running", name)
	}
	process, err := child.StartWithLog(r.shell(context.Background(), "exec "+command), r.log(name))
	rig.Check(r.T, err)
	r.terminals[name] = process
	if listeners[name] == "" {
		return
	}
	w := rig.Wait{Every: 20 * time.Millisecond, Abort: func() error { return rig.Expect(!process.Ended(), "%s has exited", name) }}
	rig.Check(r, w.Until(r.ctx, func(context.Context) error { return rig.Listening(r.local.Replace(listeners[name])) }))
}

// take removes a program from the running ones, and returns it.
func (r *reader) take(name string) *child.Process {
	process := r.terminals[name]
	if process == nil {
		r.Fatalf("%s is not running", name)
	}
	delete(r.terminals, name)
	return process
}

func (r *reader) kill(name string) { r.take(name).Kill() }

// stop presses Ctrl-C in a program's terminal.
func (r *reader) stop(name string) {
	process := r.take(name)
	process.Signal(syscall.SIGINT)
	hung := time.AfterFunc(time.Minute, process.Kill)
	defer hung.Stop()
	if err := process.Wait(); err != nil || r.Failed() {
		r.Errorf("%s stopped with %v; its log:\n%s", name, err, child.Tail(r.log(name), 20))
	}
}

func (r *reader) stopNodes() {
	for name := range r.terminals {
		if listeners[name] == "" {
			r.stop(name)
		}
	}
}

// stopAll stops the nodes first, so that they can leave their consumer groups.
func (r *reader) stopAll() {
	r.stopNodes()
	for name := range r.terminals {
		r.stop(name)
	}
}
