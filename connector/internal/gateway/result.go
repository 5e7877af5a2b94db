package gateway

// A query's rows on their way from its engine to its session.

import (
	"cmp"
	"context"
	"io"
	"time"

	"github.com/dustin/go-humanize"

	"nyala/connector/internal/gateway/engine"
	"nyala/connector/internal/gateway/spool"
	"nyala/connector/internal/gateway/sqlstate"
)

// If a client wants no more rows, their engine may produce this much more before it is killed. That
// costs about as much as starting another one.
const (
	restBytesMax = 16 << 20
	restTimeout  = 500 * time.Millisecond
)

var errSpoolFull = sqlstate.Errorf(sqlstate.DiskFull, "canceling statement, because the gateway has no space for its unread rows, and "+
	"its client has read none for %s while other statements were waiting: read without a pause, or raise the gateway's --max-spool",
	spool.StallMax)

// source produces the rows of a result. It is an engine.Lease, or the rows that a node has sent.
type source interface {
	Next() ([]byte, error)
	Context() context.Context
	HasExtraTurn() bool
	Abandon()
	Release()
}

// result has a goroutine that moves an engine's rows to a spool as fast as they come, and then
// releases the engine. The rows are still in the engine's format, because each request for some of
// them may choose text or binary.
type result struct {
	hasExtraTurn bool
	abandon      func() // kills the engine, unless it has been released

	spool   *spool.Spool
	drained chan struct{} // closed when the goroutine has ended
	outcome error         // io.EOF or the query's error; set before drained is closed

	// The session owns these fields.
	unread []byte // of the spool's current block
	row    [][]byte
}

// newResult takes over a source, such as a lease whose query has started.
func (cur *cursor) newResult(from source) *result {
	s := cur.session.server
	r := &result{hasExtraTurn: from.HasExtraTurn(), abandon: from.Abandon, spool: s.spools.NewSpool(), drained: make(chan struct{})}
	go func() {
		defer close(r.drained)
		r.outcome = r.drain(s, from)
		from.Release()
		if !isTransient(r.outcome) {
			cur.timeout.Stop() // the client's time no longer costs an engine
		}
		r.spool.End(r.outcome)
	}()
	return r
}

func (r *result) drain(s *Server, from source) error {
	// sendRow applies the exact limit. A value may be twice as long here as in the binary format.
	remaining := 2 * s.options.ResultBytes
	isCrowded := func() bool { return s.pool.Stats().Waiting > 0 }
	for remaining >= 0 {
		rows, err := from.Next()
		if err != nil {
			return err
		}
		remaining -= int64(len(rows))

		switch err := r.spool.Write(from.Context(), rows, isCrowded); err {
		case nil:
		case spool.ErrClosed:
			remaining = min(remaining, restBytesMax)
		case spool.ErrFull:
			return errSpoolFull
		default:
			return err
		}
	}
	return s.resultTooLarge()
}

func (s *Server) resultTooLarge() error {
	return sqlstate.Errorf(sqlstate.ProgramLimitExceeded, "the result is larger than %s: add a LIMIT, use nyala export, or raise the "+
		"gateway's --max-result", humanize.IBytes(uint64(s.options.ResultBytes)))
}

// next returns a row that is valid until the next call. After the last one, it returns io.EOF or
// the query's error.
func (r *result) next(ctx context.Context) (_ [][]byte, err error) {
	if len(r.unread) == 0 {
		if r.unread, err = r.nextBlock(ctx); err != nil {
			return nil, err
		}
	}
	r.row, r.unread = engine.CutRow(r.row[:0], r.unread)
	return r.row, nil
}

func (r *result) nextBlock(ctx context.Context) ([]byte, error) {
	// A query can only start again if its client has none of its rows.
	if r.hasExtraTurn {
		<-r.drained
		if r.outcome == engine.ErrNeedsTurn {
			return nil, r.outcome
		}
	}

	clear(r.row)
	block, err := r.spool.Read(ctx)
	if err == io.EOF {
		return nil, err
	}
	return block, cmp.Or(context.Cause(ctx), err)
}

// pause frees the session's memory for the rows until it calls next again.
func (r *result) pause() {
	r.spool.Pause(len(r.unread))
	r.unread, r.row = nil, nil
}

// close discards the rows, and waits until the engine is released. Any goroutine may call it.
func (r *result) close() {
	r.spool.Close()
	deadline := time.AfterFunc(restTimeout, r.abandon)
	defer deadline.Stop()
	<-r.drained
}
