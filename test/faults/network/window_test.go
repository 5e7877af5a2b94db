//go:build external && linux

package network

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

// window is what clients and operators saw in a period.
type window struct {
	*cluster
	began, ended time.Time
	elections    int
	statuses     [n6 + 1]api.Status // at its end
	scanned      bool               // a node could scan events after that
	missing      insert             // the oldest that this scan lacked
}

// observe waits, and checks that period.
func (c *cluster) observe(period time.Duration, checks ...check) {
	c.t.Helper()
	c.during(func() { time.Sleep(period) }, checks...)
}

// during checks the period in which f runs. The reported lag is always checked.
func (c *cluster) during(f func(), checks ...check) {
	c.t.Helper()
	const election = "starting an election"
	w := &window{cluster: c, began: time.Now()}
	before := c.logged(election)
	f()
	w.ended, w.elections = time.Now(), c.logged(election)-before
	w.inspect()
	time.Sleep(time.Until(w.ended.Add(requestTimeout + roundEvery))) // all of its requests finish
	failed := false
	for _, check := range slices.Concat(checks, []check{reportsLag}) {
		if err := check(w); err != nil {
			failed = true
			c.t.Error(err)
		}
	}
	if failed {
		w.describe()
	}
}

func (w *window) inspect() {
	var all sync.WaitGroup
	for _, n := range w.running() {
		all.Go(func() { w.statuses[n] = w.status(n) })
	}
	all.Wait()
	var first sync.Once
	for _, n := range w.running() {
		all.Go(func() {
			if rows, err := w.scan(n, "events"); err == nil {
				first.Do(func() { w.scanned, w.missing = true, w.load.firstMissing(rows) })
			}
		})
	}
	all.Wait()
	text, err := json.MarshalIndent(w.statuses[n1:], "", " ")
	rig.Check(w.t, err)
	rig.Check(w.t, os.WriteFile(w.file(w.ended.Format("statuses-150405.json")), text, 0o644))
}

// describe logs the statuses, and a timeline of the requests.
func (w *window) describe() {
	w.t.Logf("%d elections from %s; each mark is a second: x failed, s slow; logs: %s", w.elections, w.began.Format(time.TimeOnly), w.dir)
	for _, n := range w.running() {
		for _, k := range []kind{put, get, ready} {
			if line := w.timeline(n, k); strings.ContainsAny(line, "xs") {
				w.t.Logf("%s %-5s %s", n, k, line)
			}
		}
		w.t.Logf("%s status: %.500s", n, findings(w.statuses[n]))
	}
}

func (w *window) timeline(n id, k kind) string {
	marks := slices.Repeat([]byte{'.'}, int(w.ended.Sub(w.began)/time.Second)+1)
	for _, r := range w.load.between(w.began, w.ended, n, k) {
		switch mark := &marks[r.began.Sub(w.began)/time.Second]; {
		case r.err != nil:
			*mark = 'x'
		case r.took > slowAfter && *mark == '.':
			*mark = 's'
		}
	}
	return string(marks)
}
