//go:build external

package etl

// Readers never see a row twice or missing while its file is replaced. They may fail.

import (
	"encoding/base64"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"testing"
	"time"

	"nyala/test/internal/rig"
)

const (
	// The first events of an hour are updated, but never deleted. So every version of the folder has them.
	lastingEvents = 10_000
	eventPayload  = 150

	// A race lasts until it has reached both.
	raceRewrites = 12
	raceTime     = 20 * time.Second
)

// countRows reads the payloads too, because a count alone needs only the footers.
func countRows(from string, payloadBytes int) string {
	return fmt.Sprintf(`
		select count(*) - count(distinct id) as doubled,
			%[1]d - count(distinct case when id < %[1]d then id end) as missing,
			count(case when length(payload) != %[2]d then 1 end) as damaged
		from %[3]s`, lastingEvents, base64.StdEncoding.EncodedLen(payloadBytes), from)
}

// tally counts the outcomes of countRows.
type tally struct {
	right  int
	wrong  []totals
	errors map[string]int // by their kinds
}

var errorKind = regexp.MustCompile(`\w+(Exception| Error)`)

func (c *tally) add(got totals, err error) {
	switch {
	case err != nil:
		kind := err.Error()
		if kinds := errorKind.FindAllString(kind, -1); kinds != nil {
			kind = kinds[len(kinds)-1]
		}
		if c.errors == nil {
			c.errors = map[string]int{}
		}
		c.errors[kind]++
	case maps.Equal(got, totals{"doubled": 0, "missing": 0, "damaged": 0}):
		c.right++
	default:
		c.wrong = append(c.wrong, got)
	}
}

func (c *tally) report(t *testing.T, reader string) {
	t.Helper()
	t.Logf("%s: %d right, %d wrong, and the errors %v", reader, c.right, len(c.wrong), c.errors)
	if len(c.wrong) > 0 {
		t.Errorf("%s has returned wrong results without an error: %v", reader, c.wrong)
	}
}

// publishHour adds a table with the lasting events in an old hour, and exports it to its lakes.
func (s *site) publishHour(t *testing.T, lakes []*lake, fileSize string, payloadBytes int) (p *producer, hour time.Time) {
	p = s.addTable(t, lakes[0].table)
	hour = time.Now().Add(-3 * time.Hour).Truncate(time.Hour)
	rig.Check(t, p.send(t.Context(), p.newEvents(lastingEvents, hour, payloadBytes)))
	s.awaitTable(t, p.topic)

	for _, l := range lakes {
		s.addExport(t, l, "file_size: "+fileSize)
		s.awaitMarker(t, l, hour)
	}
	return p, hour
}

// racingReaders has a table for each store, so that the slower store does not set the pace of the other.
func (s *site) racingReaders(t *testing.T) {
	t.Run("HDFS", func(t *testing.T) { s.race(t, s.inHDFS(t, "raced_hdfs")) })
	t.Run("S3", func(t *testing.T) { s.race(t, s.inS3(t, "raced_s3")) })
}

// race reads an hour again and again, while its files are replaced as fast as possible.
func (s *site) race(t *testing.T, l *lake) {
	p, hour := s.publishHour(t, []*lake{l}, "1MiB", eventPayload)
	readers := map[string]func() (totals, error){
		"Spark": func() (totals, error) { return s.askSpark(countRows(l.sparkTable(hour), eventPayload)) },
	}
	if l.store == "S3" {
		files := fmt.Sprintf("read_parquet('%s/%s/*.parquet')", l.to, l.folder(hour))
		readers["DuckDB"] = func() (totals, error) { return s.askDuckDB(t.Context(), countRows(files, eventPayload)) }
	}

	tallies := map[string]*tally{}
	var stops []func()
	for name, read := range readers {
		outcomes := &tally{}
		tallies[name] = outcomes
		stops = append(stops, repeat(t, func() error {
			outcomes.add(read())
			return nil
		}))
	}
	s.keepRewriting(t, p, hour)
	for _, stop := range stops {
		stop()
	}

	s.flush(t, l.table)
	m := s.awaitMarker(t, l, hour)
	t.Logf("the folder has had %d versions of %d files", m.Version, len(m.Files))
	if m.Version < raceRewrites/2 {
		t.Error("those are too few versions for a race")
	}

	// A reader that has failed succeeds once the folder is left alone.
	for name, read := range readers {
		tallies[name].report(t, name+" on "+l.store)

		var afterwards tally
		afterwards.add(read())
		if afterwards.right != 1 {
			t.Errorf("after the race, %s has the outcome %+v", name, afterwards)
		}
	}
}

// keepRewriting updates events, and lets late events come and go, so that the files grow and shrink.
func (s *site) keepRewriting(t *testing.T, p *producer, hour time.Time) {
	var late []change
	for round, began := 0, time.Now(); round < raceRewrites || time.Since(began) < raceTime; round++ {
		changes := p.newEvents(rand.N(600), hour, eventPayload)
		late = append(late, changes...)
		if len(late) > lastingEvents/4 {
			for _, event := range late {
				changes = append(changes, remove(event.key))
			}
			late = nil
		}
		for range 20 {
			id := rand.Int64N(lastingEvents)
			changes = append(changes, put(key{ID: id, Time: hour.UnixMicro() + id}, eventPayload))
		}

		rig.Check(t, p.send(t.Context(), changes))
		s.Await(t, "an export", func() error { return exportNow(t.Context(), s.Any(), p.topic) })
	}
}
