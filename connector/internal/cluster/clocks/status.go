package clocks

// Reports the cluster's time to operators, and lets them confirm it.

import (
	"fmt"
	"net/http"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/http/params"
	"nyala/connector/read/query"
	"nyala/connector/web"
)

const (
	clocksNoted   = time.Minute      // allowed skew of timestamps and retention from the wall clock, without a note
	heldNoted     = 20 * time.Second // how long waiting input may keep an expired range without a note
	confirmWithin = time.Hour        // allowed difference from the time that the operator checked
)

func span(m catalog.Micros) time.Duration {
	return (time.Duration(m) * time.Microsecond).Round(time.Second)
}

func timeOfDay(m catalog.Micros) time.Time { return time.UnixMicro(int64(m)).UTC() }

// Problems returns what is wrong with the cluster's time. The caller sets their cause.
func (c *Keeper) Problems(view *catalog.Snapshot) (all []api.Problem) {
	if !c.Agreed() {
		return nil
	}
	at := c.Times()
	now := timeOfDay(at.Now).Format(time.RFC3339)
	add := func(severity string, of api.Subject, format string, args ...any) {
		all = append(all, api.Problem{Severity: severity, Subject: of, Text: fmt.Sprintf(format, args...)})
	}
	warn := func(format string, args ...any) { add(api.SeverityOK, api.Subject{}, format, args...) }
	const remedy = "if the clocks are wrong, correct them; if they are right, run nyala clock confirm"
	switch lead := span(at.Timestamp - at.Now); {
	case lead > clocksNoted:
		warn("the cluster's timestamps are %s ahead of its clocks (%s): if the clocks are behind, correct them; "+
			"if one was ahead earlier, timestamps run a tenth slower until the clocks have caught up", lead, now)
	case -lead > clocksNoted:
		warn("the clocks have jumped ahead by %s (to %s), and timestamps follow only after an hour: %s", -lead, now, remedy)
	}
	retains := false
	for _, t := range view.Tables {
		retains = retains || t.Retain > 0 || t.Expire.IsSet()
		table := api.Subject{Kind: "table", Name: t.Name}
		switch lag := span(at.Now - t.RetentionTime(at)); {
		case t.FloorAhead(at):
			add(api.SeverityDegraded, table, "table %s keeps rows from %s on, but the clocks show %s, so new records are blocked: %s",
				t.Name, t.KeptFrom(), now, remedy)
		case lag > clocksNoted:
			add(api.SeverityOK, table, "table %s: retention is %s behind the clocks (%s), because they jumped or the cluster was down: %s",
				t.Name, lag, now, remedy)
		}
	}
	if ahead := at.Retention - at.Now; retains && ahead > catalog.RetentionGrace {
		warn("the clocks (%s) are %s behind the retention clock: %s", now, span(ahead), remedy)
	}
	return all
}

// HoldingRetention returns the connectors for which an expired range has waited noticeably.
func (c *Keeper) HoldingRetention(view *catalog.Snapshot, t *catalog.Table) []string {
	if !c.Agreed() {
		return nil
	}
	return view.HoldingRetention(t, c.Times(), heldNoted)
}

// describe reports what confirming the time would do.
func (c *Keeper) describe(at catalog.Times) api.Clock {
	out := api.Clock{Time: timeOfDay(at.Now), Timestamp: timeOfDay(at.Timestamp), Retention: timeOfDay(at.Retention)}
	view := c.catalog.Snapshot()
	out.Tables = []api.ClockTable{}
	for _, t := range view.Tables {
		effect, due := api.ClockTable{Name: t.Name, FloorAhead: t.FloorAhead(catalog.TimesAt(at.Now))}, t.Retained(at.Now)
		for _, p := range t.Partitions {
			if t.Retain > 0 && p.High <= due {
				effect.DueRanges++
			}
		}
		if t.Retain > 0 || effect.FloorAhead {
			effect.Ranges = len(t.Partitions)
		}
		if t.Expire.IsSet() {
			effect.ExpiresBefore = timeOfDay(t.Expire.CutoffAt(at.Now).Time).Format(time.RFC3339)
		}
		if t.Retain > 0 || effect.FloorAhead || t.Expire.IsSet() {
			out.Tables = append(out.Tables, effect)
		}
	}
	return out
}

// ServeClock handles GET /api/v1/clock.
func (c *Keeper) ServeClock(w http.ResponseWriter, r *http.Request) error {
	values := r.URL.Query()
	out := c.describe(c.Times())
	if !access.Allows(r.Context(), "monitor") { // a reader only needs At
		out.Tables = nil
	}
	text, err := c.timestampText(values.Get("at"))
	if err != nil {
		return err
	}
	if out.At, err = query.ParseTime(text); err != nil {
		return web.BadRequest("%v", err)
	}
	return web.WriteJSON(w, out)
}

// ServeConfirm handles POST /api/v1/clock/confirm. The request names the time that the operator
// checked, so a clock jump in the meantime is not confirmed by accident.
func (c *Keeper) ServeConfirm(w http.ResponseWriter, r *http.Request) error {
	checked := params.Of(r.URL.Query()).Time("time")
	if !c.Agreed() {
		return web.Errorf(http.StatusServiceUnavailable, "not_ready",
			"this node has not compared its clock with a quorum of the nodes: start those that are down")
	}
	at := c.Times()
	if now := timeOfDay(at.Now); now.Sub(checked).Abs() > confirmWithin {
		return web.Errorf(http.StatusConflict, "clock_differs", "the cluster's clocks show %s, not %s: nothing was confirmed",
			now.Format(time.RFC3339), checked.UTC().Format(time.RFC3339))
	}
	out := c.describe(at)
	done, err := c.System.ProposeAt(r.Context(), int64(at.Now), catalog.SetRetentionClock{To: at.Now, Confirmed: true})
	if err == nil {
		_, err = c.catalog.Await(r.Context(), done.Generation)
	}
	if err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "the confirmation may have failed, try again: %v", err)
	}
	c.Observe(int64(at.Now))
	c.Logger.Warn("time confirmed by an operator", "confirmed", out.Time, "retention_clock", out.Retention)
	return web.WriteJSON(w, out)
}
