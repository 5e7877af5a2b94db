package main

// Runs the program that drives a peer, and measures it. doc.go describes the protocol.

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"nyala/tools/child"
	"nyala/tools/perf"
)

// drive measures a driver together with its servers. flush, if not nil, moves the readable rows to
// files where the driver cannot. The driver's log is written to dir.
func drive(ctx context.Context, cmd *exec.Cmd, dir string, servers []*child.Process, flush func() error) (string, perf.Drained, error) {
	var d perf.Drained
	log, err := os.Create(filepath.Join(dir, "driver.log"))
	if err != nil {
		return "", d, err
	}
	defer log.Close()
	in, err := cmd.StdinPipe()
	if err != nil {
		return "", d, err
	}
	// cmd.StdoutPipe would be closed when the process exits, possibly before its last line is read.
	out, stdout, err := os.Pipe()
	if err != nil {
		return "", d, err
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = stdout, log
	p, err := child.Start(cmd)
	_ = stdout.Close()
	if err != nil { // the child has its own descriptor
		return "", d, err
	}
	defer p.Kill()
	defer context.AfterFunc(ctx, p.Kill)()

	lines := bufio.NewScanner(out)
	await := func(word string) (string, error) {
		for lines.Scan() {
			if rest, ok := strings.CutPrefix(lines.Text(), word); ok {
				return strings.TrimSpace(rest), nil
			}
		}
		return "", fmt.Errorf("the driver exited before %q: %s\n%s", word, child.Cause(p.Wait()), child.Tail(log.Name(), 20))
	}
	proceed := func() { _, _ = fmt.Fprintln(in) } // the next await reports a driver that has exited
	cpu := func() time.Duration {
		sum := perf.ProcessCPU(p.PID())
		for _, s := range servers {
			sum += perf.ProcessCPU(s.PID())
		}
		return sum
	}

	version, err := await("ready")
	if err != nil {
		return "", d, err
	}
	begin, before := time.Now(), cpu()
	proceed()
	if _, err := await("readable"); err != nil {
		return "", d, err
	}
	d.Readable = time.Since(begin)
	if flush != nil {
		if err := flush(); err != nil {
			return "", d, err
		}
	}
	proceed()
	if _, err := await("flushed"); err != nil {
		return "", d, err
	}
	d.Flushed, d.CPU = time.Since(begin), cpu()-before
	proceed()
	rows, err := await("rows")
	if err == nil {
		d.Rows, err = strconv.ParseInt(rows, 10, 64)
	}
	return version, d, err
}

// compileJava compiles files into dir, with the classes of this repository that they use.
func compileJava(ctx context.Context, classpath, dir string, files ...string) error {
	args := []string{"-proc:none", "-cp", classpath, "-d", dir, "-encoding", "UTF-8", "-sourcepath", javaClient + ":" + sources}
	if out, err := exec.CommandContext(ctx, "javac", append(args, files...)...).CombinedOutput(); err != nil {
		return fmt.Errorf("javac: %w\n%s", err, out)
	}
	return nil
}

// newGroup returns the name of a consumer group without offsets.
func newGroup() string { return fmt.Sprintf("compare-%d", time.Now().UnixNano()) }
