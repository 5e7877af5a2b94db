package demo

// A process that kills the nodes when the demo exits, on systems where the kernel does not.

import (
	"bufio"
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"sync"
	"syscall"

	"github.com/spf13/cobra"
)

// A guard is a process that kills the nodes when the demo exits, for any reason. Its standard input
// lists the running processes, one per line. At the end of the input, it kills those that remain.
type guard struct {
	cmd *exec.Cmd
	mu  struct {
		sync.Mutex
		to io.WriteCloser
	}
}

// startGuard re-executes this program as a guard.
func startGuard(program string) (*guard, error) {
	g := &guard{cmd: exec.Command(program, "demo", "guard")}
	g.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that Ctrl-C does not reach it
	to, err := g.cmd.StdinPipe()
	if err == nil {
		err = g.cmd.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("demo: cannot start the guard process, which stops the nodes when the demo exits: %w", err)
	}
	g.mu.to = to
	return g, nil
}

// watch tells the guard that a process has started or exited.
func (g *guard) watch(pid int, runs bool) error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if !runs {
		pid = -pid
	}
	if _, err := fmt.Fprintln(g.mu.to, pid); err != nil {
		return fmt.Errorf("demo: the guard process, which stops the nodes when the demo exits, has exited: %w", err)
	}
	return nil
}

// close stops the guard, which kills the processes that it still watches.
func (g *guard) close() error {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if err := g.mu.to.Close(); err != nil {
		return fmt.Errorf("demo: guard: %w", err)
	}
	return g.cmd.Wait()
}

func guardCommand() *cobra.Command {
	return &cobra.Command{
		Use: "guard", Hidden: true, Args: cobra.NoArgs,
		Short: "Kill the processes listed on standard input when the input ends",
		RunE: func(c *cobra.Command, _ []string) error {
			for pid := range leftRunning(c.InOrStdin()) {
				_ = syscall.Kill(-pid, syscall.SIGKILL) // the process group; fails only if it has exited
			}
			return nil
		},
	}
}

// leftRunning reads a guard's input to the end, and returns the processes that have not exited.
func leftRunning(in io.Reader) map[int]bool {
	running := map[int]bool{}
	for lines := bufio.NewScanner(in); lines.Scan(); {
		switch pid, err := strconv.Atoi(lines.Text()); {
		case err != nil: // a line truncated by the demo's exit
		case pid > 1:
			running[pid] = true
		case pid < -1:
			delete(running, -pid)
		}
	}
	return running
}
