package connect

// Pausing, stopping, resuming and restarting a connector.

import (
	"context"
	"net/http"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/http/params"
)

const awaitPoll = 50 * time.Millisecond // checkpoints do not signal their changes

// ServeDesired returns the route that sets a state. A stop waits for its cut, because a change of the
// offsets usually follows.
func (s *Server) ServeDesired(desired catalog.Desired) func(http.ResponseWriter, *http.Request) error {
	return s.On(func(w http.ResponseWriter, r *http.Request, k *Connector) error {
		if err := s.setDesired(r.Context(), k, desired); err != nil {
			return err
		}
		if desired != catalog.Stopped {
			return respond(w, http.StatusAccepted, nil)
		}
		s.await(r.Context(), k, func(state string) bool { return state == stopped })
		return respond(w, http.StatusNoContent, nil)
	})
}

func (s *Server) setDesired(ctx context.Context, k *Connector, desired catalog.Desired) error {
	for _, part := range k.parts {
		if err := s.Seeker.SetDesired(ctx, part.Name, desired); err != nil {
			return err
		}
	}
	k.view = s.System.Catalog.Snapshot()
	return nil
}

// await updates k until its state is accepted. It returns false after settleLimit.
func (s *Server) await(ctx context.Context, k *Connector, accept func(state string) bool) bool {
	ctx, cancel := context.WithTimeout(ctx, awaitLimit)
	defer cancel()
	for !accept(s.stateOf(k)) && ctx.Err() == nil {
		k.view.AwaitChange(ctx, awaitPoll)
		k.view = s.System.Catalog.Snapshot()
	}
	return ctx.Err() == nil
}

// ServeRestart restarts a connector on all nodes. With onlyFailed, it does so only if a task has failed.
func (s *Server) ServeRestart(w http.ResponseWriter, r *http.Request, k *Connector) error {
	set := params.Of(r.URL.Query()).Bool
	out, due := s.status(k, s.SharedCluster.Nodes(r.Context())), !set("onlyFailed")
	for _, task := range out.Tasks {
		due = due || task.State == failed
	}
	if due {
		if err := s.restart(r.Context(), k); err != nil {
			return err
		}
		out.Connector.State = restarting
		for i := range out.Tasks {
			out.Tasks[i].State, out.Tasks[i].Trace = restarting, ""
		}
	}
	if set("includeTasks") || set("onlyFailed") {
		return respond(w, http.StatusAccepted, out)
	}
	return respond(w, http.StatusNoContent, nil)
}

// ServeRestartTask also restarts the other tasks, because partitions move between them.
func (s *Server) ServeRestartTask(w http.ResponseWriter, r *http.Request, k *Connector) error {
	if _, err := s.task(r, k); err != nil {
		return err
	}
	if err := s.restart(r.Context(), k); err != nil {
		return err
	}
	return respond(w, http.StatusNoContent, nil)
}

func (s *Server) restart(ctx context.Context, k *Connector) error {
	for _, part := range k.parts {
		if err := s.Changes.Restart(ctx, part.Name); err != nil {
			return err
		}
	}
	return nil
}
