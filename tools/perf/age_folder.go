package perf

// The table that perf age keeps in --dir for later runs.

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

const (
	keptFolder = "nyala-perf-age" // below --dir
	filledFile = "filled.json"    // in keptFolder; marks the table as completely filled
)

// filledTable is the content of filledFile.
type filledTable struct {
	year
	Replicas int `json:"replicas"`
}

// openTable finds the table kept in --dir, or creates a directory for a new one. remove cleans up
// at the end, but leaves a table that should be kept or that already existed.
func (a *aging) openTable(given func(flag string) bool) (filled bool, remove func() error, err error) {
	o := &a.options
	if o.dir == "" {
		remove, err = a.makeDir()
		return false, remove, err
	}
	dir, err := filepath.Abs(filepath.Join(o.dir, keptFolder))
	if err != nil {
		return false, nil, fmt.Errorf("perf: --dir: %w", err)
	}
	leave := func() error { return nil }
	text, err := os.ReadFile(filepath.Join(dir, filledFile))
	if err == nil {
		a.dir = dir
		return true, leave, a.takeOver(text, given)
	}
	if _, missing := os.Stat(dir); !errors.Is(missing, os.ErrNotExist) {
		return false, nil, fmt.Errorf("perf: --dir: %s has an incompletely filled table: remove that directory, or use another --dir: %w",
			dir, err)
	}
	if !o.keep {
		remove, err = a.makeDir()
		return false, remove, err
	}
	a.dir = dir
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return false, nil, fmt.Errorf("perf: --dir: %w", err)
	}
	return false, leave, nil
}

// takeOver adopts the parameters that a table was filled with, and rejects flags that conflict with
// them.
func (a *aging) takeOver(text []byte, given func(flag string) bool) error {
	var t filledTable
	if err := json.Unmarshal(text, &t); err != nil {
		return fmt.Errorf("perf: --dir: %s: %w", filepath.Join(a.dir, filledFile), err)
	}
	o := &a.options
	for _, f := range []struct {
		name      string
		got, want int64
	}{{"days", o.days, t.Days}, {"rows", o.rows, t.Rows}, {"replicas", int64(o.replicas), int64(t.Replicas)}} {
		if given(f.name) && f.got != f.want {
			return fmt.Errorf("perf: --%s %d: the table in %s has %d: omit the flag, or use another --dir", f.name, f.got, a.dir, f.want)
		}
	}
	a.year, o.replicas = t.year, t.Replicas
	return nil
}

// markFilled records that the table is completely filled.
func (a *aging) markFilled() error {
	text, err := json.Marshal(filledTable{a.year, a.options.replicas})
	if err == nil {
		err = os.WriteFile(filepath.Join(a.dir, filledFile), text, 0o644)
	}
	if err != nil {
		return fmt.Errorf("perf: --keep: %w", err)
	}
	return nil
}
