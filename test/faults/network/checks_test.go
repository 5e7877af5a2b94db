//go:build external && linux

package network

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// check returns what is wrong with a window.
type check func(*window) error

const (
	slowAfter = time.Second
	// failedPercentMax tolerates the requests that a change of leaders or a busy machine interrupts.
	failedPercentMax = 5
	behindMax        = 10 * time.Second
	lagNoticedAfter  = 20 * time.Second // as docs/operate/monitoring.md says
)

// answered checks the puts and gets of one node from some time into the window.
func (w *window) answered(n id, after, limit time.Duration) error {
	all := w.load.between(w.began.Add(after), w.ended, n, put, get)
	if len(all) == 0 {
		return fmt.Errorf("%s got no requests after %s", n, after)
	}
	bad := slices.DeleteFunc(slices.Clone(all), func(r result) bool { return r.err == nil && r.took <= limit })
	if 100*len(bad) > failedPercentMax*len(all) {
		return fmt.Errorf("after %s, %d of %d requests to %s failed or took over %s: %v", after, len(bad), len(all), n, limit, bad[0].err)
	}
	return nil
}

// isReady reports whether most probes of a node succeeded from some time into the window.
func (w *window) isReady(n id, after time.Duration) bool {
	all := w.load.between(w.began.Add(after), w.ended, n, ready)
	return len(all) > 2*len(slices.DeleteFunc(all, func(r result) bool { return r.err == nil }))
}

// serve requires that these nodes, or else all running ones, are ready and serve after some time.
func serve(after time.Duration, nodes ...id) check {
	return serveWithin(requestTimeout, after, nodes...)
}

// serveWithin is serve with a limit for each request.
func serveWithin(limit, after time.Duration, nodes ...id) check {
	return func(w *window) (err error) {
		for _, n := range w.running() {
			if len(nodes) > 0 && !slices.Contains(nodes, n) {
				continue
			}
			err = errors.Join(err, w.answered(n, after, limit))
			if !w.isReady(n, after) {
				err = errors.Join(err, fmt.Errorf("%s is not ready after %s", n, after))
			}
		}
		return err
	}
}

// readyServe requires that most nodes are ready after some time, and that those serve.
func readyServe(after time.Duration) check {
	return func(w *window) error {
		nodes := slices.DeleteFunc(w.running(), func(n id) bool { return !w.isReady(n, after) })
		if 2*len(nodes) <= len(w.running()) {
			return fmt.Errorf("only %v are ready after %s", nodes, after)
		}
		return serve(after, nodes...)(w)
	}
}

// noGetFails requires that each get succeeds, from when its node was first ready.
func noGetFails(w *window) error {
	for n := n1; n <= n6; n++ {
		probes := w.load.between(w.began, w.ended, n, ready)
		first := slices.IndexFunc(probes, func(r result) bool { return r.err == nil })
		if first < 0 {
			return fmt.Errorf("%s was never ready", n)
		}
		for _, r := range w.load.between(probes[first].began.Add(probes[first].took), w.ended, n, get) {
			if r.err != nil {
				return fmt.Errorf("a get failed at %s: %w", r.began.Format(time.TimeOnly), r.err)
			}
		}
	}
	return nil
}

// unready requires that a node fails every probe after some time.
func unready(after time.Duration, n id) check {
	return func(w *window) error {
		if slices.ContainsFunc(w.load.between(w.began.Add(after), w.ended, n, ready), func(r result) bool { return r.err == nil }) {
			return fmt.Errorf("%s is ready after %s", n, after)
		}
		return nil
	}
}

// ingests requires that all partitions are being read at the end.
func ingests(w *window) error {
	switch behind := w.ended.Sub(w.missing.sent); {
	case !w.scanned:
		return errors.New("no node can scan events")
	case w.missing.sent.IsZero() || behind <= behindMax:
		return nil
	case w.missing.appended.IsZero():
		return fmt.Errorf("the test's producer has been stalled for %.0f s", behind.Seconds())
	default:
		return fmt.Errorf("events is %.0f s behind Kafka", behind.Seconds())
	}
}

// reportsLag requires that no node reports a known lag below the true one.
func reportsLag(w *window) error {
	age := w.ended.Sub(w.missing.appended)
	if w.missing.appended.IsZero() || age <= lagNoticedAfter {
		return nil
	}
	for n, s := range w.statuses {
		for _, k := range s.Connectors {
			if !k.LagUnknown && k.LagSeconds < age.Seconds() {
				return fmt.Errorf("%s reports a lag of %.1f s, but a record has waited for %.1f s", id(n), k.LagSeconds, age.Seconds())
			}
		}
	}
	return nil
}

// names requires all of these texts in a node's reasons and warnings.
func names(n id, texts ...string) check {
	return func(w *window) error {
		for _, text := range texts {
			if !strings.Contains(findings(w.statuses[n]), text) {
				return fmt.Errorf("the status of %s lacks %q", n, text)
			}
		}
		return nil
	}
}

// omits requires that no node's reasons and warnings have a text.
func omits(text string) check {
	return func(w *window) error {
		for n, s := range w.statuses {
			if strings.Contains(findings(s), text) {
				return fmt.Errorf("the status of %s has %q", id(n), text)
			}
		}
		return nil
	}
}

// calm requires that elections end: it allows about one for each Raft group.
func calm(w *window) error {
	const electionsMax = 12
	if w.elections > electionsMax {
		return fmt.Errorf("got %d elections, want at most %d", w.elections, electionsMax)
	}
	return nil
}
