//go:build external

package engines

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
	"nyala/tools/child"
)

// engine is a process running engine.py. It keeps its session, and therefore its caches.
type engine struct {
	name, log string
	requests  *json.Encoder
	answers   *json.Decoder
	pid       int
}

type request struct {
	Table    string   `json:"table,omitempty"`
	Where    string   `json:"where,omitempty"`
	Snapshot int64    `json:"snapshot,omitempty"`
	Millis   int64    `json:"millis,omitempty"`
	After    int64    `json:"after,omitempty"`  // only for PyIceberg: the snapshot after which it reads the appended rows
	SQL      string   `json:"sql,omitempty"`    // TABLE stands for the table
	Join     string   `json:"join,omitempty"`   // a second table, joined by id
	Export   string   `json:"export,omitempty"` // the directory of a scheduled export, to read instead
	Paths    []string `json:"paths,omitempty"`  // to select instead of all columns
	Format   string   `json:"format,omitempty"` // only for pyarrow
	Login    *login   `json:"login,omitempty"`  // connects again first
}

// python returns a command that runs in the environment for a requirements file.
func python(t testing.TB, requirements string, args ...string) *exec.Cmd {
	interpreter, err := foreign.Python(requirements)
	rig.Check(t, err)
	cmd := exec.Command(interpreter, args...)
	cmd.Env = append(os.Environ(), "AWS_EC2_METADATA_DISABLED=true", "TZ=UTC", "SPARK_LOCAL_IP=127.0.0.1",
		"PATH="+filepath.Dir(interpreter)+string(filepath.ListSeparator)+os.Getenv("PATH"))
	return cmd
}

func startEngine(t testing.TB, requirements, name, server string) *engine {
	cmd := python(t, requirements, "engine.py", name, "http://"+server+"/iceberg")
	log, err := os.Create(filepath.Join(t.TempDir(), name+".log"))
	rig.Check(t, err)
	defer log.Close()
	cmd.Stderr, cmd.Env = log, append(cmd.Env, "TMPDIR="+filepath.Dir(log.Name()))
	in, err := cmd.StdinPipe()
	rig.Check(t, err)
	out, err := cmd.StdoutPipe()
	rig.Check(t, err)
	p, err := child.Start(cmd)
	rig.Check(t, err)
	t.Cleanup(p.Kill)
	return &engine{name, log.Name(), json.NewEncoder(in), json.NewDecoder(out), p.PID()}
}

// query returns the sorted rows of a request.
func (e *engine) query(q request) ([]string, error) {
	var answer struct {
		Rows  []string
		Error string
	}
	if err := errors.Join(e.requests.Encode(q), e.answers.Decode(&answer)); err != nil {
		return nil, errors.Join(err, errors.New(child.Tail(e.log, 20)))
	}
	if answer.Error != "" {
		return nil, errors.New(answer.Error)
	}
	slices.Sort(answer.Rows)
	return answer.Rows, nil
}
