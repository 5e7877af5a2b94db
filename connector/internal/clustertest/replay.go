package clustertest

// Dead letters and replays.

import (
	"context"
	"errors"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/node"
	"nyala/ingest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// AwaitDeadLetters waits until the cluster has want dead letters.
func (c *Cluster) AwaitDeadLetters(id string, want int) {
	c.T.Helper()
	for range 600 {
		if rows, err := c.Table(id, schema.DeadLettersTable, "offset"); err == nil && len(rows) == want {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Fatalf("did not get %d dead letters", want)
}

// WriteDeadLetters writes dead letters for partition 0 of the topic, as a nyala that could not decode the
// records would. value(offset) is each record's value.
func (c *Cluster) WriteDeadLetters(id string, from, to int, value func(offset int) string) {
	c.T.Helper()
	rows := ingest.SystemRows(schema.DeadLetters())
	for at := from; at < to; at++ {
		for i, v := range []schema.Value{
			{Bytes: append([]byte{7}, make([]byte, 15)...)}, {}, {Int: int64(at)}, {Bytes: []byte("app")}, {Bytes: []byte("app")},
			{Int: 5_000_000},
			schema.Null, {Bytes: []byte(value(at))}, schema.Null, {Bytes: []byte("decode")}, {Bytes: []byte("bad_type")}, {Int: 6_000_000},
		} {
			rows.Columns[i].AppendValue(v)
		}
	}
	w := ingest.TableWriter{Router: c.Nodes[id].Router, Write: c.Nodes[id].Router.WriteRows}
	if err := w.WriteRows(context.Background(), schema.DeadLettersTable, rows, batch.Insert); err != nil {
		c.T.Fatal(err)
	}
}

// ReplayOn replays on a node, with a timeout in the bubble's time, and returns the final report.
func (c *Cluster) ReplayOn(id string, request replay.Request) (api.Replay, error) {
	return c.ReplayOf(c.Nodes[id], request)
}

// ReplayOf is ReplayOn for a node that may be killed meanwhile.
func (c *Cluster) ReplayOf(n *node.Node, request replay.Request) (api.Replay, error) {
	r, err := Replayer(n).Begin(request, func(api.Replay) error { return nil })
	if err != nil {
		return api.Replay{}, err
	}
	return RunWithin(n.Context, r, time.Minute)
}

// RunWithin replays until it finishes, its node's ctx is done, or the limit expires. Hooks find its
// cancel function at cancelKey.
func RunWithin(ctx context.Context, r *replay.Replay, limit time.Duration) (api.Replay, error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	ctx = context.WithValue(ctx, cancelKey{}, cancel)
	last := r.RunAll(ctx)
	if last.Error != "" {
		return last, errors.New(last.Error)
	}
	return last, nil
}

// ErrInterrupted is what Interrupt returns.
var ErrInterrupted = errors.New("interrupted by the test")

type cancelKey struct{}

// Interrupt ends a replay from a hook. An error alone would be retried when writing an entry.
func Interrupt(ctx context.Context) error {
	ctx.Value(cancelKey{}).(context.CancelFunc)()
	return ErrInterrupted
}
