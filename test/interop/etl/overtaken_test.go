//go:build external

package etl

// A race rarely hits the worst moments, so these cases replace a file exactly then.

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
)

// overtakenReaders uses one file of 40 MB, which has three row groups at the default file_size.
func (s *site) overtakenReaders(t *testing.T) {
	lakes := []*lake{s.inHDFS(t, "overtaken"), s.inS3(t, "overtaken")}
	p, hour := s.publishHour(t, lakes, "256MiB", largePayload)
	t.Run("between two tasks", func(t *testing.T) { s.replaceBetweenTasks(t, p, lakes, hour) })
	t.Run("between two queries", func(t *testing.T) { s.replaceBetweenQueries(t, p, lakes, hour) })
}

// gate is a script that passes its lines on. Once it has one, it creates the file reached, and waits
// for the file opened.
const gate = `
cd "$(dirname "$0")"
IFS= read -r line || exit 0
touch reached
until [ -e opened ] || [ ! -e reached ]; do sleep 0.1; done
printf '%s\n' "$line"
exec cat
`

// replaceBetweenTasks holds a query up after its first task has opened the file. Spark divides a file
// into splits, and the task of each split opens the file again.
func (s *site) replaceBetweenTasks(t *testing.T, p *producer, lakes []*lake, hour time.Time) {
	s.spark.Must(t, "set spark.sql.files.minPartitionNum = 8") // the default on eight cores
	defer s.spark.Must(t, "reset spark.sql.files.minPartitionNum")

	for i, l := range lakes {
		// An update can move a row to another row group, and so shift the rows after it.
		var updates []change
		for id := int64(i); id < lastingEvents; id += 20 {
			updates = append(updates, put(key{ID: id, Time: hour.UnixMicro() + id}, largePayload))
		}

		dir := t.TempDir()
		script := filepath.Join(dir, "gate.sh")
		rig.Check(t, os.WriteFile(script, []byte(gate), 0o600))
		gated := fmt.Sprintf("(select transform(id, payload) using 'sh %s' as (id bigint, payload string) from %s)",
			script, l.sparkTable(hour))

		var outcome tally
		answered := make(chan struct{})
		go func() {
			defer close(answered)
			outcome.add(s.askSpark(countRows(gated, largePayload)))
		}()

		func() {
			defer os.WriteFile(filepath.Join(dir, "opened"), nil, 0o600) // also after a failure, so that Spark continues
			s.Await(t, "Spark's first task", func() error {
				_, err := os.Stat(filepath.Join(dir, "reached"))
				return err
			})
			rig.Check(t, p.send(t.Context(), updates))
			s.flush(t, p.topic)
		}()
		<-answered
		outcome.report(t, "Spark on "+l.store)
	}
}

// replaceBetweenQueries queries a declared table. Spark remembers the files of such a table and their
// lengths until its session ends, as it does for a DataFrame.
func (s *site) replaceBetweenQueries(t *testing.T, p *producer, lakes []*lake, hour time.Time) {
	for _, l := range lakes {
		statements := s.Nyala(t, "table", "describe", l.table, "--ddl", "spark", "--export", l.to)
		s.declare(t, strings.ReplaceAll(statements, "`"+l.table+"`", "in_"+l.store))

		var outcome tally
		outcome.add(s.askSpark(countRows("in_"+l.store, largePayload)))
		if outcome.right != 1 {
			t.Fatalf("%s: before any change, got %+v", l.store, outcome)
		}
	}

	for _, percent := range []int{1, 25} {
		rig.Check(t, p.send(t.Context(), p.newEvents(lastingEvents*percent/100, hour, largePayload)))
		s.flush(t, p.topic)

		for _, l := range lakes {
			var outcome tally
			outcome.add(s.askSpark(countRows("in_"+l.store, largePayload)))
			outcome.report(t, fmt.Sprintf("Spark on %s after %d %% of late events", l.store, percent))
		}
	}
}
