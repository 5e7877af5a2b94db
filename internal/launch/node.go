package launch

// One node: its addresses, its files and its current process.

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"nyala/tools/child"
)

// Node is a node that may or may not be running. Its process changes with each restart, but its
// addresses and files do not. Set the fields before Start. The methods are safe for concurrent use.
type Node struct {
	ID, Peer, HTTP string
	Data           string       // its data directory
	Log            string       // its log file, across all restarts
	Prefix         []string     // a command that runs the binary, for example on another host
	Args, Env      []string     // added to the arguments of "run", and to this process's environment
	Exits          chan<- *Exit // if not nil, receives each unexpected exit

	mu struct {
		sync.Mutex
		process *child.Process // the latest; nil before the first Start
		started time.Time
		wanted  bool // whether the process should be running: set by Start, reset by Kill and Stop
	}
}

// Exit is the error for a process that exited without Kill or Stop.
type Exit struct {
	Node  *Node
	Cause string        // as returned by [child.Cause]
	Age   time.Duration // from the start of the process until the exit was noticed
}

func (e *Exit) Error() string {
	return fmt.Sprintf("node %s exited unexpectedly: %s", e.Node.ID, e.Cause)
}

// Entry returns the node's line in the configuration.
func (n *Node) Entry() string {
	return fmt.Sprintf("    - {id: %s, peer: '%s', http: '%s', data: %q}\n", n.ID, n.Peer, n.HTTP, n.Data)
}

// Start starts or restarts the node, which must not be running, with a configuration file.
func (n *Node) Start(binary, config string) error {
	words := slices.Concat(n.Prefix, []string{binary, "run", "--config", config, "--node", n.ID}, n.Args)
	cmd := exec.Command(words[0], words[1:]...)
	cmd.Env = append(os.Environ(), n.Env...)
	p, err := child.StartWithLog(cmd, n.Log)
	if err != nil {
		return err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.process, n.mu.started, n.mu.wanted = p, time.Now(), true
	if n.Exits != nil {
		go func() {
			<-p.Done()
			if exit := n.exitOf(p); exit != nil {
				n.Exits <- exit
			}
		}()
	}
	return nil
}

// Exited returns the unexpected exit of the node's process, or nil. Start, Kill and Stop clear it.
func (n *Node) Exited() *Exit { return n.exitOf(n.process()) }

// Running reports whether the node's process is alive, even if it is paused by a signal.
func (n *Node) Running() bool {
	p := n.process()
	return p != nil && !p.Ended()
}

// PID returns the id of the latest process. The node must have been started.
func (n *Node) PID() int { return n.process().PID() }

// Signal sends a signal to the node's process group. The node must have been started.
func (n *Node) Signal(s syscall.Signal) { n.process().Signal(s) }

// Kill kills the node with SIGKILL, if it is running, and waits for it to exit.
func (n *Node) Kill() {
	if p, _ := n.expectExit(); p != nil {
		p.Kill()
	}
}

// Stop sends SIGTERM, kills the node after limit, and returns its exit error. It does nothing if
// the node was never started, or was already killed or stopped.
func (n *Node) Stop(limit time.Duration) error {
	if p, wanted := n.expectExit(); wanted {
		return p.Stop(limit)
	}
	return nil
}

// Tail returns the last lines of the node's log, indented.
func (n *Node) Tail(lines int) string { return child.Tail(n.Log, lines) }

func (n *Node) process() *child.Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.mu.process
}

// expectExit returns the latest process, and whether it was wanted until now.
func (n *Node) expectExit() (p *child.Process, wanted bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	wanted, n.mu.wanted = n.mu.wanted, false
	return n.mu.process, wanted
}

// exitOf returns the exit of p, if p has exited while it is the wanted process.
func (n *Node) exitOf(p *child.Process) *Exit {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.mu.wanted || p != n.mu.process || !p.Ended() {
		return nil
	}
	return &Exit{Node: n, Cause: child.Cause(p.Wait()), Age: time.Since(n.mu.started)}
}

// Resident returns a process's current and peak resident memory in bytes, or 0 if it is unknown.
func Resident(pid int) (now, peak int64) {
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // only Linux has it
	for line := range strings.Lines(string(text)) {
		_, _ = fmt.Sscanf(line, "VmRSS: %d kB", &now) // other lines do not match
		_, _ = fmt.Sscanf(line, "VmHWM: %d kB", &peak)
	}
	return now << 10, peak << 10
}
