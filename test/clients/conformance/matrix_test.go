//go:build external

package conformance

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"

	"nyala/test/clients/internal/driver"
	"nyala/test/internal/rig"
)

// matrix is faults.yaml. Each request of each call suffers each fault of each mode at each point.
type matrix struct {
	Rows   []any               // of the table, before each case
	Points map[string][]string // by the kind of request
	Modes  []mode
	Calls  map[string]faultyCall
}

type mode struct {
	Name       string
	Faults     []fault // one without a point occurs at each
	Always     bool
	Client     driver.Request
	DeadlineMs int `json:"deadline_ms"` // of each call
}

type faultyCall struct {
	Requests []string
	Steps    []any
}

func (s *suite) checkFaults(t *testing.T) {
	m, g := readData[matrix](t, "testdata/faults.yaml"), newGroup(t)
	for _, name := range slices.Sorted(maps.Keys(m.Calls)) {
		for _, request := range m.Calls[name].Requests {
			for _, mode := range m.Modes {
				for _, f := range mode.faults(request, m.Points[request]) {
					g.run(fmt.Sprintf("%s/%s/%s/%s", name, request, mode.Name, f), func(t *testing.T) {
						c := s.newSession(t, s.node.borrow(t))
						defer c.close()
						c.suffer(m.Rows, m.Calls[name].Steps, mode, f)
					})
				}
			}
		}
	}
	g.Wait()
}

func (m mode) faults(request string, points []string) (all []*fault) {
	for _, point := range points {
		for _, f := range m.Faults {
			if f.Point == "" || f.Point == point {
				f.Request, f.Point, f.Always = request, point, m.Always
				all = append(all, &f)
			}
		}
	}
	return all
}

// suffer runs steps under a fault. Each must give the right result or a true error. After an error
// the fault ends, and the same client must complete the step.
func (c *session) suffer(rows, steps []any, m mode, f *fault) {
	c.act(step{Load: rows, Fault: f})
	c.open(m.Client)
	// On a busy machine, a short limit can also end a request that has no fault.
	hurried := f.Action == "stall" || m.DeadlineMs+m.Client.DeadlineMs > 0
	for _, data := range steps {
		s := c.parse(data)
		s.DeadlineMs = m.DeadlineMs
		got := c.call(s.Request)
		once := s.Call == "put" && s.Source == "" && !s.Resend && (f.Status != http.StatusTooManyRequests || f.begun())
		if n := c.route.count("applied"); once && n > 1 {
			c.t.Fatalf("a plain put was applied %d times", n)
		}
		if got.Error != nil {
			if !m.Always && !(once && (f.Request == "write" || hurried)) {
				c.t.Fatalf("%s has not survived a single fault: %s", s.Call, got.Error)
			}
			c.checkError(s, got, rows)
			c.heal()
			s.DeadlineMs = 60_000
			got = c.call(s.Request)
			for i := 0; hurried && got.Error != nil && i < 5; i++ {
				got = c.call(s.Request)
			}
		}
		rig.Check(c.t, c.judge(s, got))
		rig.Check(c.t, c.inspect(s))
	}
	if m.DeadlineMs+m.Client.DeadlineMs == 0 && (!hurried || f.Request != "delete_source") {
		c.checkFaultsOccurred()
	}
}

// checkError checks what a failed call claims.
func (c *session) checkError(s step, got driver.Response, before []any) {
	writes := s.Call == "put" || s.Call == "flush"
	switch unknown := got.Error.Class == "unknown"; {
	case writes && !unknown:
		if err := c.inspect(step{Stored: before}); err != nil {
			c.t.Fatalf("%s claims that nothing was written: %v", got.Error, err)
		}
	case unknown && (s.Want.Rows != nil || s.Call == "count"):
		c.t.Fatalf("a read has an unknown outcome: %s", got.Error)
	case s.Call == "scan":
		want := expand(s.Want.Rows)
		rig.Check(c.t, compareRows(got.Rows, want[:min(len(got.Rows), len(want))]))
	}
}
