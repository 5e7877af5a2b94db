package catalog

// The envelope that ties a command to the state that it was planned from.

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/fnv"
)

// Fenced applies Command only if what its proposer relied on still holds, and is rejected as Stale
// otherwise. A proposer cannot check that itself: its view may lag, and its proposal may be applied
// long after it timed out. A fence that is zero always holds.
type Fenced struct {
	Attempt  string  `json:"attempt,omitempty"`  // from format 8 on; see AttemptOf, for which it comes first
	Revision uint64  `json:"revision,omitempty"` // the number of the newest revision
	Layout   uint64  `json:"layout,omitempty"`   // Snapshot.Layout
	Run      JobRun  `json:"run,omitzero"`       // of the job that proposes it
	Command  Command `json:"-"`                  // any command with a JSON body, except Fenced
}

// Kind implements Command.
func (Fenced) Kind() Kind { return KindFenced }

// AttemptOf returns the Attempt of an encoded command, or "". It is not a fence, but a unique text by
// which the proposer recognizes its entry.
func AttemptOf(entry []byte) string {
	rest, ok := bytes.CutPrefix(entry[min(len(entry), commandHeader):], []byte(`{"attempt":"`))
	if !ok {
		return ""
	}
	attempt, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(attempt)
}

// OfRun returns a command that is also fenced by a run.
func OfRun(run JobRun, c Command) Fenced {
	f, fenced := c.(Fenced)
	if !fenced {
		f.Command = c
	}
	f.Run = run
	return f
}

// Layout returns a digest of what a definition is validated against: the tables, the versions of
// their columns, and the table of each connector. It is part of the format.
func (s *Snapshot) Layout() uint64 {
	h := fnv.New64a()
	for _, t := range s.Tables {
		fmt.Fprintln(h, uint64(t.ID), t.Newest().Version)
	}
	for _, k := range s.Connectors {
		fmt.Fprintln(h, k.Name, k.Table)
	}
	return h.Sum64()
}

func (cmd Fenced) apply(c *change) Result {
	switch newest := c.view().Definition.Newest().Number; {
	case cmd.Revision != 0 && cmd.Revision != newest:
		return reject(Stale, "the definition has changed in the meantime, to revision %d: run the command again", newest)
	case cmd.Layout != 0 && cmd.Layout != c.view().Layout():
		return reject(Stale, "a table or connector has changed in the meantime: run the command again")
	case cmd.Run.ID != "" && !c.view().Runs(cmd.Run):
		return reject(Stale, "job %s was cancelled, or runs on another node", cmd.Run.ID)
	}
	return c.execute(cmd.Command)
}

// fences is Fenced without its methods.
type fences Fenced

// fencedBody is the encoding of Fenced.
type fencedBody struct {
	fences
	Kind Kind            `json:"kind"`
	Body json.RawMessage `json:"body"`
}

// MarshalJSON implements json.Marshaler.
func (cmd Fenced) MarshalJSON() ([]byte, error) {
	if cmd.Command == nil || !canFence(cmd.Command.Kind()) {
		return nil, fmt.Errorf("a %T cannot be fenced", cmd.Command)
	}
	body, err := json.Marshal(cmd.Command)
	if err != nil {
		return nil, err
	}
	return json.Marshal(fencedBody{fences(cmd), cmd.Command.Kind(), body})
}

// UnmarshalJSON implements json.Unmarshaler. It rejects unknown fields, as parseJSON does.
func (cmd *Fenced) UnmarshalJSON(data []byte) (err error) {
	var f fencedBody
	d := json.NewDecoder(bytes.NewReader(data))
	d.DisallowUnknownFields()
	if err := d.Decode(&f); err != nil {
		return err
	}
	if !canFence(f.Kind) {
		return errors.New("its command cannot be fenced")
	}
	*cmd = Fenced(f.fences)
	cmd.Command, err = parseBody(f.Kind, f.Body)
	return err
}

func canFence(k Kind) bool {
	return k != KindFenced && k != KindCreateCheckpoints && k != KindRaiseCheckpoints && k != KindRaiseMarks
}
