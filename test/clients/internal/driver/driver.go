package driver

// A driver's process.

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nyala/test/clients/internal/install"
	"nyala/tools/child"
)

var languages = flag.String("languages", "go,python,asyncio,java", "the drivers to test")

// callTimeout ends a call that hangs. Tests of deadlines set the client's other limits above it.
const callTimeout = 90 * time.Second

// Languages returns the names of the selected drivers.
func Languages() []string { return strings.Split(*languages, ",") }

// Build builds the selected drivers, and returns their commands by name.
func Build(t *testing.T) map[string][]string { return BuildIn(t, install.Clone(t)) }

// BuildIn is Build for the clients and drivers in a folder like that of install.Clone.
func BuildIn(t *testing.T, clone string) map[string][]string {
	dir, commands := filepath.Join(clone, "test", "clients", "drivers"), map[string][]string{}
	python := sync.OnceValue(func() string { return install.Python(t, clone, "[asyncio]") })
	for _, language := range Languages() {
		switch language {
		case "go":
			install.Run(t, dir+"/go", "go", "build", "-o", "driver")
			commands[language] = []string{dir + "/go/driver"}
		case "python":
			commands[language] = []string{python(), dir + "/python/driver.py", "sync"}
		case "asyncio":
			commands[language] = []string{python(), dir + "/python/driver.py", "asyncio"}
		case "java":
			path := install.Java(t, clone) + ":" + dir + "/java"
			install.Run(t, dir+"/java", "sh", "-c", `javac -encoding UTF-8 -cp "$0" *.java`, path)
			commands[language] = slices.Concat([]string{"java"}, strings.Fields(install.QuickJava), []string{"-cp", path, "Driver"})
		default:
			t.Fatalf("unknown driver %q", language)
		}
	}
	return commands
}

// Driver is a running driver. It is safe for concurrent use.
type Driver struct {
	Log string // the file with its stderr

	process *child.Process
	stdin   io.Writer // a file, which serializes its writes
	lastID  atomic.Int64
	waiting sync.Map // a chan Response by id
	ended   chan struct{}
	err     error // why its output has ended; set before ended is closed
}

// Start starts a driver, which is killed at the end of the test.
func Start(t *testing.T, command []string) *Driver {
	check := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	d := &Driver{Log: filepath.Join(t.TempDir(), "driver.log"), ended: make(chan struct{})}
	log, err := os.Create(d.Log)
	check(err)
	defer log.Close()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stderr = log
	d.stdin, err = cmd.StdinPipe()
	check(err)
	stdout, err := cmd.StdoutPipe()
	check(err)
	d.process, err = child.Start(cmd)
	check(err)
	go d.read(json.NewDecoder(stdout))
	t.Cleanup(d.Kill)
	return d
}

// Kill kills the driver. Its calls then fail with the class crash.
func (d *Driver) Kill() {
	d.process.Kill()
	<-d.ended
}

// Call sends a request and waits for its response.
func (d *Driver) Call(r Request) Response {
	r.ID = d.lastID.Add(1)
	done := make(chan Response, 1)
	d.waiting.Store(r.ID, done)
	err := json.NewEncoder(d.stdin).Encode(r)
	if err == nil {
		select {
		case response := <-done:
			return response
		case <-d.ended:
			err = d.err
		case <-time.After(callTimeout):
			err = fmt.Errorf("%s has not ended after %v", r.Call, callTimeout)
		}
	}
	return Response{Error: &Error{Class: "crash", Message: fmt.Sprintf("driver: %v\n%s", err, child.Tail(d.Log, 5))}}
}

func (d *Driver) read(responses *json.Decoder) {
	defer close(d.ended)
	responses.UseNumber()
	for d.err == nil {
		var response Response
		d.err = responses.Decode(&response)
		if done, ok := d.waiting.LoadAndDelete(response.ID); ok && d.err == nil {
			done.(chan Response) <- response
		}
	}
}
