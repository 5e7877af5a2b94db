package command

// The --follow flag of nyala scan, which prints rows as they are written.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"time"

	"nyala/connector/api"
	"nyala/connector/read/query"
	"nyala/internal/wait"
)

// Each read adds an entry to the log of every tablet of the table, so --follow waits longer between
// reads when responses are slow.
const (
	followPause = 500 * time.Millisecond
	followShare = 10 // ratio of the pause to the response time
	followMost  = 10 * time.Second
)

// follow prints rows as they are written, until it is interrupted. An updated row is printed again,
// but only once for several updates between two reads.
func (p *program) follow(ctx context.Context, table *remoteTable, o scanOptions) error {
	plan, err := table.bind(o.Request)
	if err != nil {
		return err
	}
	columns := slices.Clone(plan.Columns) // out keeps them, and each read updates their fields
	o.Columns = namesOf(columns)
	out, err := query.NewRowWriter(o.format, columns, p.stdout)
	if err != nil {
		return err
	}
	since := int64(0)
	if o.newest > 0 {
		var in *rowList
		if in, err = openNewest(ctx, table, o.Request, o.newest); err == nil {
			since = in.timestamp
			copy(columns, in.columns)
			_, err = copyBatches(in, out.Write)
		}
	} else {
		_, since, err = table.count(ctx, query.Request{Since: time.Now().UnixMicro()}) // the cluster's current time
	}
	if err = errors.Join(err, out.Close()); err != nil {
		return unlessStopped(ctx, err)
	}
	down := false
	for pause := followPause; ; {
		if !wait.Sleep(ctx, pause) {
			return nil // the normal way to stop
		}
		began := time.Now()
		r := o.Request
		r.Since = since
		in, err := table.read(ctx, r)
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			if !isTemporary(err) {
				return err
			}
			if !down {
				fmt.Fprintf(p.stderr, "%s; retrying\n", oneLine(err.Error()))
			}
			down = true
			continue
		}
		down = false
		copy(columns, in.columns)
		_, err = copyBatches(in, out.Write)
		if err = errors.Join(err, in.Close(), out.Close()); err != nil {
			return unlessStopped(ctx, fmt.Errorf("table %s: %w", table.name, err))
		}
		since = in.timestamp
		pause = min(max(followPause, followShare*time.Since(began)), followMost)
	}
}

// unlessStopped returns err, or nil after Ctrl-C or if the process that reads the output has
// exited.
func unlessStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil || errors.Is(err, syscall.EPIPE) {
		return nil
	}
	return err
}

// isTemporary reports whether an error is transient, as during a node restart or a leader election.
// The failed read printed no rows, so the retry misses none.
func isTemporary(err error) bool {
	var remote *api.RemoteError
	return errors.As(err, new(*api.UnreachableError)) || errors.As(err, &remote) && remote.Status == http.StatusServiceUnavailable
}
