package command

// The nyala wait command.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"path"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/internal/wait"
	"nyala/store/where"
)

const (
	waitPoll         = 500 * time.Millisecond
	waitExplainEvery = 10 * time.Second // an explanation costs as much as the status
	waitRequestLimit = 15 * time.Second // a node may hang
)

// waiter is one run of nyala wait.
type waiter struct {
	*program
	target  *target
	table   string
	through string // as typed
	export  string // as typed; "" for the table itself

	client *api.Client // nil after a failed request, so that another node can be chosen
	result waitResult
	reason string // why it is waiting, as last printed
}

// waitResult is the output of --json.
type waitResult struct {
	Table           string      `json:"table"`
	Export          string      `json:"export,omitempty"` // its location
	Through         api.Instant `json:"through"`          // the time that was waited for
	Complete        bool        `json:"complete"`
	CompleteThrough api.Instant `json:"complete_through,omitempty"`
	Reason          string      `json:"reason,omitempty"` // unless it is complete
}

func (p *program) waitCommand() *cobra.Command {
	w := &waiter{program: p}
	var timeout time.Duration
	var asJSON bool
	c := &cobra.Command{
		Use:   "wait TABLE --through TIME",
		Short: "Wait until a table or an export is complete through a time",
		Long: `Waits until a table has the outcome of every record that its topics had at a time, and of every
direct write that was acknowledged before that time. With --export, it waits until a scheduled
export has them. It prints why it is waiting, and keeps trying while its node is down.

The exit status is 0 once the table or export is complete, and 3 if it is not at the timeout.`,
		Example: `  nyala wait events --through now
  nyala wait events --through 2026-11-20T11:00:00+01:00 --timeout 2h
  nyala wait events --through '2026-11-20 10:00' --export s3://lake/events`,
		Args: arguments("TABLE"),
	}
	w.target = p.target(c)
	c.Flags().StringVar(&w.through, "through", "", "the `time`, such as now or 2026-11-20T10:00:00Z; without a zone it is UTC")
	c.Flags().StringVar(&w.export, "export", "", "wait for the scheduled export to this `destination`")
	c.Flags().DurationVar(&timeout, "timeout", 0, "give up after this long; 0s checks once (default: never)")
	c.Flags().BoolVar(&asJSON, "json", false, "print the result as JSON")
	c.RunE = func(c *cobra.Command, args []string) error {
		w.table = args[0]
		deadline, err := w.checkFlags(c, timeout)
		if err != nil {
			return err
		}
		if err := w.run(c.Context(), deadline); err != nil {
			return err
		}
		return w.conclude(asJSON)
	}
	return c
}

// checkFlags returns the deadline, which is zero without a timeout. A flag that is empty is rejected,
// because a script's unset variable must not make it wait for something else.
func (w *waiter) checkFlags(c *cobra.Command, timeout time.Duration) (deadline time.Time, _ error) {
	if strings.TrimSpace(w.through) == "" {
		return deadline, usageError("the time is missing: pass --through TIME, such as --through now")
	}
	if _, err := w.parseThrough(time.Now()); err != nil {
		return deadline, err
	}
	if c.Flags().Changed("export") && strings.TrimSpace(w.export) == "" {
		return deadline, usageError("--export is empty: pass the `to` of an export, or omit it to wait for the table")
	}
	if !c.Flags().Changed("timeout") {
		return deadline, nil
	}
	if timeout < 0 {
		return deadline, usageError("--timeout %s is negative: want a duration, such as 90s or 2h", timeout)
	}
	return time.Now().Add(timeout), nil
}

func (w *waiter) parseThrough(now time.Time) (api.Instant, error) {
	through, err := where.TimeOf(w.through, now)
	if err != nil {
		return 0, usageError("--through %q: %v", w.through, err)
	}
	if through <= 0 {
		return 0, usageError("--through %q: want a time after 1970", w.through)
	}
	return api.Instant(through), nil
}

// run polls until the result is complete, or the deadline has passed.
func (w *waiter) run(ctx context.Context, deadline time.Time) error {
	explainAt := time.Now().Add(2 * waitPoll) // most waits end without a word
	for {
		isLast := !deadline.IsZero() && !time.Now().Before(deadline)
		explained := isLast || !time.Now().Before(explainAt)
		if explained {
			explainAt = time.Now().Add(waitExplainEvery)
		}

		switch err := w.poll(ctx, explained); {
		case ctx.Err() != nil:
			return ctx.Err()
		case err != nil && (isLast || isPermanent(err)):
			return err
		case err != nil:
			w.leaveNode()
			w.say(oneLine(err.Error()) + "; retrying")
		case w.result.Complete || isLast:
			return nil
		case explained:
			w.say("Waiting: " + w.result.Reason)
		}
		wait.Sleep(ctx, waitPoll)
	}
}

// isPermanent reports whether an error would also be that of a later request. Anything else may come
// from a restart, including the errors of a proxy.
func isPermanent(err error) bool {
	if remote, ok := errors.AsType[*api.RemoteError](err); ok {
		return remote.Status < http.StatusInternalServerError && remote.Status != http.StatusRequestTimeout
	}
	isUsage := errors.As(err, new(*exitError)) || errors.As(err, new(configs.Faults)) || errors.As(err, new(*fs.PathError))
	return isUsage || credentialsHint(err) != ""
}

// leaveNode makes the next request go to another node of the configuration, if there is one. The
// current node may respond, and yet be cut off from the others.
func (w *waiter) leaveNode() {
	w.target.except = ""
	for _, n := range w.target.nodes {
		if w.client != nil && n.ClientAddress() == w.client.Server && len(w.target.nodes) > 1 {
			w.target.except = n.ID
		}
	}
	w.client = nil
}

// say prints a reason, unless it is the same as the last one.
func (w *waiter) say(reason string) {
	if reason != w.reason {
		w.reason = reason
		fmt.Fprintln(w.stderr, reason)
	}
}

// poll updates the result.
func (w *waiter) poll(ctx context.Context, explained bool) (err error) {
	ctx, cancel := context.WithTimeout(ctx, waitRequestLimit)
	defer cancel()
	if w.client == nil {
		if w.client, err = w.target.client(ctx); err != nil {
			return err
		}
	}
	var got api.Completeness
	query := url.Values{"explain": {fmt.Sprint(explained)}}
	if err := w.client.Get(ctx, "/api/v1/tables/"+w.table+"/completeness", query, &got); err != nil {
		return err
	}

	// This machine's clock may be wrong, so the cluster says what "now" is.
	through := w.result.Through
	if through == 0 {
		if through, err = w.parseThrough(time.UnixMicro(int64(got.Now))); err != nil {
			return err
		}
	}
	w.result = waitResult{Table: w.table, Through: through, CompleteThrough: got.CompleteThrough}
	var export *api.ExportCompleteness
	if w.export != "" {
		if export, err = findExport(&got, w.export); err != nil {
			return err
		}
		w.result.Export, w.result.CompleteThrough = export.Location, export.CompleteThrough
	}
	w.result.Complete = w.result.CompleteThrough >= through
	if !w.result.Complete {
		w.result.Reason = reasonToWait(through, &got, export)
	}
	return nil
}

// findExport finds an export by its `to` or by its location.
func findExport(got *api.Completeness, typed string) (*api.ExportCompleteness, error) {
	wanted, err := configs.ParseDestination(strings.TrimSpace(typed))
	if err != nil {
		return nil, usageError("--export: %v", err)
	}
	if !strings.Contains(wanted, "://") {
		wanted = path.Clean(wanted)
	}

	var found *api.ExportCompleteness
	var known []string
	for i, e := range got.Exports {
		if e.Location == wanted || e.To == wanted && found == nil { // only a location is unique
			found = &got.Exports[i]
		}
		known = append(known, e.To)
	}
	if found != nil {
		return found, nil
	}
	if known == nil {
		return nil, usageError("table %s has no scheduled export: omit --export to wait for the table", got.Table)
	}
	return nil, usageError("table %s has no export to %s, only to %s", got.Table, wanted, strings.Join(known, " and "))
}

// reasonToWait returns the first step that is missing. export is nil for the table itself.
func reasonToWait(through api.Instant, got *api.Completeness, export *api.ExportCompleteness) string {
	switch {
	case got.HeldBy != nil && got.CompleteThrough < through:
		return got.HeldBy.String()
	case got.Now < through:
		return "the time " + instantText(through) + " has not come yet"
	case export == nil || got.CompleteThrough < through:
		return "the table has not caught up with that time yet"
	case export.Reason != "":
		return fmt.Sprintf("the export is %s: %s", export.State, export.Reason)
	case export.State == api.ExportRunning:
		return "the export is running"
	case got.HeldBy != nil: // an export of whole periods needs a later time of its table
		return got.HeldBy.String()
	case export.ByPeriod:
		return fmt.Sprintf("its period is not published yet, which happens %s after the period's end, from the export's start on",
			time.Duration(export.WaitSeconds*float64(time.Second)))
	}
	return fmt.Sprintf("the table is complete, and the export runs every %s", time.Duration(export.EverySeconds*float64(time.Second)))
}

func (w *waiter) conclude(asJSON bool) error {
	r := w.result
	if asJSON {
		if err := w.printJSON(r); err != nil {
			return err
		}
	}
	what := "table " + r.Table
	if r.Export != "" {
		what = fmt.Sprintf("export of %s to %s", r.Table, r.Export)
	}
	if !r.Complete {
		return &exitError{exitNotHealthy, fmt.Errorf("the %s is not complete through %s: %s", what, instantText(r.Through), r.Reason)}
	}
	fmt.Fprintf(w.stderr, "The %s is complete through %s.\n", what, instantText(r.CompleteThrough))
	return nil
}

// instantText formats a time through which something is complete, rounded down to the second.
func instantText(t api.Instant) string {
	if t == 0 {
		return "unknown"
	}
	return time.UnixMicro(int64(t)).UTC().Format(time.RFC3339)
}
