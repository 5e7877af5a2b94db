//go:build external

package conformance

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"nyala/test/clients/internal/driver"
	"nyala/test/internal/rig"
)

const token = "nyala_secret_of_the_conformance_suite"

// step is a call with its expected result, an action of the runner, or a check. Lists of rows may
// have the abbreviations of expand.
type step struct {
	driver.Request // the default client is opened before the first step
	Want           result
	Error          string            // its class or none, its status, its code; | separates alternatives
	Mentions       []string          // parts of the error's message
	Save           map[string]string // sets variables to the timestamp or the cursor

	Load    []any  // writes rows directly, with Op
	Drop    bool   // drops the table
	Define  object // creates or changes the table; see table
	Fault   *fault
	Heal    bool // ends all faults
	Release bool // delivers the held requests

	Stored     []any          // all rows of the table
	Sent       map[string]int // the requests so far by kind, and how many writes were "applied"
	Writes     []string       // patterns of all writes so far: rows, then named or temporaryN, then the number
	Logged     string
	Eventually bool // repeats the step until it passes
}

// result has the fields of a response that are checked.
type result struct {
	Rows                              []any
	Count, Ignored, Position, Pending *int64
	More                              *bool    // whether a page has a cursor
	Rejected                          []string // what the callback has received: a row's id, and an error as in step
	Carried                           []int    // the ids of the rows in the error
	Applied                           *bool    // whether a condition was true
	Overflowed                        *int64   // the number of rows that a put's error reports
	Indexes                           []int    // and those that it lists
}

// session is one case: its table, its clients, and its part of the proxy.
type session struct {
	*suite
	t           *testing.T
	name, table string
	route       *route
	variables   object          // replace the strings that equal their names
	clients     map[string]bool // whether each has a writer
}

var lastID atomic.Int64

func (s *suite) newSession(t *testing.T, table string) *session {
	name := fmt.Sprintf("case%06d", lastID.Add(1))
	c := &session{suite: s, t: t, name: name, table: table, route: s.proxy.newRoute(t, name), clients: map[string]bool{}}
	c.variables = object{"SOURCE": name + "/a+b@c:d", "CASE": name, "TOKEN": token, "CA": s.proxy.caFile,
		"TLS": s.proxy.urls[2] + "/" + name}
	return c
}

// close must run before the test's context ends, because the proxy forwards nothing afterwards.
func (c *session) close() {
	c.route.locked(func() {
		if c.t.Failed() {
			trace := c.route.mu.trace
			c.t.Logf("the last of %d requests:\n%s", len(trace), strings.Join(trace[max(len(trace)-6, 0):], "\n"))
		}
		c.route.mu.faults, c.route.mu.trace = nil, nil
	})
	for client, hasWriter := range c.clients {
		if hasWriter {
			c.driver.Call(driver.Request{Call: "close_writer", Client: client, DeadlineMs: 2000})
		}
		c.driver.Call(driver.Request{Call: "close", Client: client})
	}
	c.route.whileIdle(func() {})
}

func (c *session) resolve(leaf any) any {
	if name, ok := leaf.(string); ok && c.variables[name] != nil {
		return c.variables[name]
	}
	return leaf
}

func (c *session) parse(data any) step { return decode[step](c.t, encode(mapLeaves(data, c.resolve))) }

// run runs steps, and ends the test at the first that fails.
func (c *session) run(steps []any) {
	for i, data := range steps {
		s := c.parse(data)
		err := c.do(s)
		for start := time.Now(); err != nil && s.Eventually && time.Since(start) < 30*time.Second; err = c.do(s) {
			time.Sleep(50 * time.Millisecond)
		}
		if err != nil {
			c.t.Fatalf("step %d, %.200s:\n%v", i+1, encode(data), err)
		}
	}
}

func (c *session) open(options driver.Request) {
	options.Call = "open"
	rig.Check(c.t, c.do(step{Request: options}))
}

func (c *session) do(s step) error {
	c.act(s)
	if s.Call != "" {
		if err := c.judge(s, c.call(s.Request)); err != nil {
			return err
		}
	}
	return c.inspect(s)
}

func (c *session) act(s step) {
	if s.Drop {
		c.node.change(c.t, "table", "drop", c.table)
	}
	if s.Define != nil {
		c.node.apply(c.t, table(c.table, s.Define))
	}
	if s.Load != nil {
		c.node.send(c.t, "POST", c.table+"/rows?op="+s.Op, encode(expand(s.Load)))
	}
	if s.Heal {
		c.checkFaultsOccurred()
		c.heal()
	}
	if s.Fault != nil {
		c.route.locked(func() { c.route.mu.faults = append(c.route.mu.faults, s.Fault) })
	}
	if s.Release {
		var held []*exchange
		c.route.locked(func() { held = c.route.mu.held })
		for _, e := range held {
			_, _, err := c.route.forward(e)
			rig.Check(c.t, err)
		}
	}
}

func (c *session) heal() { c.route.locked(func() { c.route.mu.faults = nil }) }

func (c *session) checkFaultsOccurred() {
	c.route.locked(func() {
		for _, f := range c.route.mu.faults {
			if f.seen < f.Skip+max(f.Times, 1) {
				c.t.Errorf("the fault %s %s has matched only %d requests", f.Request, f, f.seen)
			}
		}
	})
}

// call makes a call, and meanwhile runs the steps of its faults.
func (c *session) call(r driver.Request) driver.Response {
	r.Client = c.name + r.Client
	r.Key, r.Args = tagged(r.Key), tagged(expand(r.Args)).([]any)
	r.Keys, r.Rows = tagged(expand(r.Keys)).([]any), tagged(expand(r.Rows)).([]any)
	switch r.Call {
	case "open":
		r.Table = cmp.Or(r.Table, c.table)
		if r.Nodes == nil {
			r.Nodes = []string{c.proxy.urls[0] + "/" + c.name, c.proxy.urls[1] + "/" + c.name}
		}
	case "writer":
		r.FlushAgeMs = cmp.Or(r.FlushAgeMs, 3_600_000) // so that the steps decide when a batch is sent
	}
	done := make(chan driver.Response, 1)
	go func() { done <- c.driver.Call(r) }()
	for {
		select {
		case i := <-c.route.interludes:
			func() {
				defer close(i.done)
				c.run(i.steps)
			}()
		case got := <-done:
			if got.Error == nil && (r.Call == "open" || r.Call == "writer") {
				c.clients[r.Client] = r.Call == "writer"
			} else if got.Error != nil && (got.Error.Class == "crash" || strings.Contains(got.Error.Message, token)) {
				c.t.Errorf("%s has crashed, or revealed the token: %s", r.Call, got.Error)
			}
			return got
		}
	}
}

// is reports whether an error fits a description as in step.Error.
func is(e *driver.Error, want string) bool {
	e, want = cmp.Or(e, &driver.Error{Class: "none"}), cmp.Or(want, "none")
	lacks := func(word string) bool { return word != e.Class && word != e.Code && word != fmt.Sprint(e.Status) }
	return slices.ContainsFunc(strings.Split(want, "|"), func(one string) bool { return !slices.ContainsFunc(strings.Fields(one), lacks) })
}

// judge compares a response with what its step expects.
func (c *session) judge(s step, got driver.Response) error {
	if !is(got.Error, s.Error) {
		return fmt.Errorf("got %s, want %s", got.Error, cmp.Or(s.Error, "no error"))
	}
	for _, part := range s.Mentions {
		if !strings.Contains(got.Error.Message, part) {
			return fmt.Errorf("got %s, want it to mention %q", got.Error, part)
		}
	}
	for name, field := range s.Save {
		c.variables[name] = object{"timestamp": got.Timestamp, "cursor": got.Cursor}[field]
	}
	want := s.Want
	err := errors.Join(compare("count", got.Count, want.Count), compare("ignored", got.Ignored, want.Ignored),
		compare("position", got.Position, want.Position), compare("pending", got.Pending, want.Pending),
		compare("more", got.Cursor != "", want.More), compare("applied", got.Applied, want.Applied),
		compareRejected(got, want), compareOverflow(cmp.Or(got.Error, &driver.Error{}), want))
	if err != nil || want.Rows == nil {
		return err
	}
	if s.Call == "scan" && s.Order == "" {
		slices.SortFunc(got.Rows, func(a, b any) int { return cmp.Compare(idOf(a), idOf(b)) })
	}
	if c.language == "go" {
		want.Rows = mapLeaves(want.Rows, asJSON).([]any)
	}
	return compareRows(got.Rows, expand(want.Rows))
}

func compare[T comparable](name string, got T, want *T) error {
	if want != nil && got != *want {
		return fmt.Errorf("%s: got %v, want %v", name, got, *want)
	}
	return nil
}

func compareOverflow(got *driver.Error, want result) error {
	if want.Indexes != nil && !slices.Equal(got.Indexes, want.Indexes) {
		return fmt.Errorf("the error lists the rows %v, want %v", got.Indexes, want.Indexes)
	}
	return compare("overflowed", got.Count, want.Overflowed)
}

func compareRejected(got driver.Response, want result) error {
	if want.Carried != nil && !slices.EqualFunc(got.Error.Rows, want.Carried, func(row any, id int) bool { return idOf(row) == id }) {
		return fmt.Errorf("the error carries %.400s, want the ids %v", encode(got.Error.Rows), want.Carried)
	}
	equal := len(got.Rejected) == len(want.Rejected)
	for i := 0; equal && i < len(want.Rejected); i++ {
		id, description, _ := strings.Cut(want.Rejected[i], " ")
		equal = fmt.Sprint(idOf(got.Rejected[i].Row)) == id && is(got.Rejected[i].Error, description)
	}
	if want.Rejected != nil && !equal {
		return fmt.Errorf("the callback has received %.600s, want %q", encode(got.Rejected), want.Rejected)
	}
	return nil
}

// inspect checks the table, the requests and the log.
func (c *session) inspect(s step) (err error) {
	if s.Stored != nil {
		c.route.whileIdle(func() { err = compareRows(c.node.rows(c.t, c.table), expand(s.Stored)) })
		if err != nil {
			return fmt.Errorf("in the table: %w", err)
		}
	}
	for kind, want := range s.Sent {
		err = errors.Join(err, compare("requests of the kind "+kind, c.route.count(kind), &want))
	}
	var writes []string
	c.route.locked(func() { writes = c.route.mu.writes })
	matches := func(pattern, write string) bool {
		ok, _ := path.Match(pattern, write)
		return ok
	}
	if s.Writes != nil && !slices.EqualFunc(s.Writes, writes, matches) {
		return fmt.Errorf("got the writes %q, want %q", writes, s.Writes)
	}
	if s.Logged != "" && !c.logged(c.t, s.Logged) {
		return fmt.Errorf("the log lacks %q", s.Logged)
	}
	return err
}
