package engine

// A process of DuckDB's command line, which reads scripts and prints rows.

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync"

	"nyala/connector/internal/gateway/sqlstate"
	"nyala/tools/child"
)

// rowBytesMax bounds a line of output, which the gateway holds in memory.
const rowBytesMax = 64 << 20

// shell is used by one goroutine at a time, but any may kill its process.
type shell struct {
	process *child.Process
	input   io.Writer
	output  *os.File
	lines   *bufio.Scanner
	writing sync.WaitGroup

	marker string   // ends the output of the running script; "" between scripts
	row    [][]byte // reused by next
}

func startShell(program string, environment []string) (*shell, error) {
	output, childOutput, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("engine: %w", err)
	}
	defer childOutput.Close()
	cmd := exec.Command(program, "-no-init", "-batch", "-list", "-noheader", "-cmd", "SET errors_as_json = true")
	cmd.Env, cmd.Stdout, cmd.Stderr = environment, childOutput, childOutput
	s := &shell{output: output, lines: bufio.NewScanner(output)}
	s.lines.Buffer(make([]byte, 64<<10), rowBytesMax)
	s.lines.Split(completeLines)
	s.input, err = cmd.StdinPipe()
	if err == nil {
		s.process, err = child.Start(cmd)
	}
	if err != nil {
		output.Close()
		return nil, fmt.Errorf("engine: start DuckDB: %w", err)
	}
	return s, nil
}

// completeLines omits the unfinished line of a process that was killed.
func completeLines(data []byte, _ bool) (int, []byte, error) { return bufio.ScanLines(data, false) }

func (s *shell) close() {
	s.process.Kill()
	s.writing.Wait()
	s.output.Close()
}

// text returns an expression for any string. It has only characters that mean nothing to the shell.
func text(value string) string { return "decode(unhex('" + hex.EncodeToString([]byte(value)) + "'))" }

// send starts a script. It writes in the background, because the shell stops reading while its output is full.
func (s *shell) send(script string) {
	s.marker = rand.Text()
	script += "\n.print " + s.marker + "\n"
	s.writing.Go(func() { _, _ = io.WriteString(s.input, script) }) // next reports that the process has exited
}

// next returns a row, which is valid until the next call. After the last row it returns the script's first error,
// or io.EOF.
func (s *shell) next() ([][]byte, error) {
	var failure error
	for s.lines.Scan() {
		line := s.lines.Bytes()
		if len(line) == 0 {
			continue
		}
		if string(line) == s.marker {
			s.marker = ""
			return nil, cmp.Or(failure, io.EOF)
		}
		var isRow bool
		s.row, isRow = parseRow(s.row[:0], line)
		if isRow && failure == nil {
			return s.row, nil
		}
		if err := parseError(line); err != nil {
			failure = cmp.Or(failure, err)
		} else if !isRow {
			return nil, cmp.Or(failure, fmt.Errorf("engine: unexpected output of DuckDB: %.200q", line))
		}
	}
	if s.lines.Err() == bufio.ErrTooLong {
		return nil, sqlstate.Errorf(sqlstate.ProgramLimitExceeded, "a row of the result is larger than %d MiB: select less of it",
			rowBytesMax>>20)
	}
	s.process.Kill()
	return nil, cmp.Or(failure, fmt.Errorf("engine: DuckDB ended before its result was complete: %v", s.process.Wait()))
}

// run runs a script with a small result. Null is returned as "".
func (s *shell) run(ctx context.Context, script string) (rows [][]string, _ error) {
	defer context.AfterFunc(ctx, s.process.Kill)()
	s.send(script)
	for {
		row, err := s.next()
		if err == io.EOF {
			return rows, context.Cause(ctx)
		}
		if err != nil {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
		values := make([]string, len(row))
		for i, value := range row {
			values[i] = string(value)
		}
		rows = append(rows, values)
	}
}
