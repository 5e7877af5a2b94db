package command

// Main, which runs one command and maps its error to an exit status.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/logqueue"
)

// The exit statuses.
const (
	exitDone       = 0
	exitFailed     = 1
	exitUsage      = 2
	exitNotHealthy = 3
	exitUnchecked  = 4
)

// program holds the process resources that every command uses.
type program struct {
	stdin          io.Reader
	stdout, stderr io.Writer
	env            func(string) (string, bool)
	tools          Tools
	log            *logqueue.Queue // stderr, once a node logs to it
	began          bool            // set when a command's RunE starts; any earlier error is a usage error
}

// Main runs one command and returns the process's exit status. env looks up an environment
// variable, as os.LookupEnv does.
func Main(args []string, stdin io.Reader, stdout, stderr io.Writer, env func(string) (string, bool), tools Tools) int {
	p := &program{stdin: stdin, stdout: escaping(stdout), stderr: escaping(stderr), env: env, tools: tools}
	root := newRoot(p, tools)
	root.SetArgs(keepSQLComment(args))
	c, err := root.ExecuteContextC(context.Background())
	if p.log != nil {
		defer p.log.Close()
	}
	if err == nil {
		return exitDone
	}
	status := p.status(err)
	if text := p.message(err); text != "" {
		fmt.Fprintln(p.stderr, text)
	}
	if status == exitUsage && !errors.As(err, new(configs.Faults)) {
		fmt.Fprintf(p.stderr, "see: %s --help\n", c.CommandPath())
	}
	return status
}

func (p *program) getenv(name string) string {
	value, _ := p.env(name)
	return value
}

// exitError is an error with an exit status. If err is nil, nothing is printed, because the command
// has already reported the failure.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string {
	if e.err == nil {
		return ""
	}
	return e.err.Error()
}

func (e *exitError) Unwrap() error { return e.err }

// ExitCode returns the exit status for the error.
func (e *exitError) ExitCode() int { return e.code }

// usageError returns an error that the user can correct on the command line.
func usageError(format string, args ...any) error {
	return &exitError{exitUsage, fmt.Errorf(format, args...)}
}

func (p *program) status(err error) int {
	var own interface{ ExitCode() int }
	var remote *api.RemoteError
	switch {
	case errors.As(err, &own):
		return own.ExitCode()
	case !p.began, errors.As(err, new(configs.Faults)):
		return exitUsage
	case errors.As(err, &remote) && remote.Status == 400:
		return exitUsage
	}
	return exitFailed
}

// message formats an error for the user. Each configuration error is a paragraph, and any other
// error is one line.
func (p *program) message(err error) string {
	var faults configs.Faults
	switch text := err.Error(); {
	case errors.As(err, &faults):
		return faults.Error()
	case text == "":
		return ""
	case errors.Is(err, context.Canceled): // only a signal cancels the context
		return "nyala: interrupted"
	case credentialsHint(err) != "":
		return "nyala: " + oneLine(text) + ": " + credentialsHint(err)
	case errors.As(err, new(*api.UnreachableError)):
		return "nyala: " + oneLine(text) + ": start it, or select another node with --server host:port, --config FILE or NYALA_SERVER"
	default:
		return "nyala: " + oneLine(text)
	}
}

func oneLine(text string) string {
	return strings.Join(strings.Fields(strings.ReplaceAll(text, "\n", " ; ")), " ")
}

// markBegin wraps c and its subcommands so that they set p.began when they start.
func (p *program) markBegin(c *cobra.Command) {
	c.DisableFlagsInUseLine = !c.HasFlags() // the only flag is --help
	if run := c.RunE; run != nil {
		c.RunE = func(c *cobra.Command, args []string) error {
			p.began = true
			return run(c, args)
		}
	}
	for _, sub := range c.Commands() {
		p.markBegin(sub)
	}
}

// untilSignal cancels the context of c and its subcommands on the first SIGINT or SIGTERM. A second
// signal kills the process.
func untilSignal(c *cobra.Command) {
	if run := c.RunE; run != nil {
		c.RunE = func(c *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(c.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			context.AfterFunc(ctx, stop)
			c.SetContext(ctx)
			return run(c, args)
		}
	}
	for _, sub := range c.Commands() {
		untilSignal(sub)
	}
}
