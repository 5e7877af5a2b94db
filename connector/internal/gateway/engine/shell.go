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

const (
	rowBytesMax = 64 << 20 // bounds a row of output, which the gateway holds in memory
	pipeBytes   = 256 << 10
)

// shell is used by one goroutine at a time, but any may kill its process.
type shell struct {
	process *child.Process
	input   io.Writer
	output  *os.File
	buffer  []byte
	writing sync.WaitGroup

	marker string         // ends the output of the running script; "" between scripts
	tokens *bufio.Scanner // of that output; nil between scripts, because a large row makes it grow
}

func startShell(program string, environment []string) (*shell, error) {
	output, childOutput, err := os.Pipe()
	if err != nil {
		return nil, fmt.Errorf("engine: %w", err)
	}
	defer childOutput.Close()
	cmd := exec.Command(program, "-no-init", "-batch", "-list", "-noheader", "-cmd", "SET errors_as_json = true")
	cmd.Env, cmd.Stdout, cmd.Stderr = environment, childOutput, childOutput
	growPipe(output)
	s := &shell{output: output, buffer: make([]byte, pipeBytes)}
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

func (s *shell) close() {
	s.process.Kill()
	s.writing.Wait()
	s.output.Close()
}

// text returns an expression for any string. It has only characters that mean nothing to the shell.
func text(value string) string { return "decode(unhex('" + hex.EncodeToString([]byte(value)) + "'))" }

// send starts a script. It writes in the background, because the shell stops reading while its output is full.
func (s *shell) send(script string) {
	s.tokens = bufio.NewScanner(s.output)
	s.tokens.Buffer(s.buffer, rowBytesMax)
	s.tokens.Split(splitOutput)

	s.marker = rand.Text()
	script += "\n.print " + s.marker + "\n"
	s.writing.Go(func() { _, _ = io.WriteString(s.input, script) }) // next reports that the process has exited
}

// next returns a block of rows, which is valid until the next call. After the last row it returns
// the script's first error, or io.EOF.
func (s *shell) next() ([]byte, error) {
	var failure error
	for s.tokens.Scan() {
		token := s.tokens.Bytes()
		if len(token) == 0 {
			continue
		}
		if string(token) == s.marker {
			s.marker, s.tokens = "", nil
			return nil, cmp.Or(failure, io.EOF)
		}
		isRow := isBlock(token)
		if isRow && failure == nil {
			return token, nil
		}
		if err := parseError(token); err != nil {
			failure = cmp.Or(failure, err)
		} else if !isRow {
			return nil, cmp.Or(failure, fmt.Errorf("engine: unexpected output of DuckDB: %.200q", token))
		}
	}
	if s.tokens.Err() == bufio.ErrTooLong {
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
		block, err := s.next()
		if err == io.EOF {
			return rows, context.Cause(ctx)
		}
		if err != nil {
			return nil, cmp.Or(context.Cause(ctx), err)
		}
		for len(block) > 0 {
			var row [][]byte
			row, block = CutRow(nil, block)
			values := make([]string, len(row))
			for i, value := range row {
				values[i] = string(value)
			}
			rows = append(rows, values)
		}
	}
}
