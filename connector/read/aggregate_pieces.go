package read

// Aggregates the pieces of a local replica, on the cores that are idle.

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/aggregate"
	"nyala/connector/internal/groupcache"
	"nyala/offsets/assert"
	"nyala/store"
	"nyala/store/batch"
)

// tabletGroups adds a local replica to the sink of a scan. It is a localStream without batches: Next
// returns once all groups are in the sink.
//
// One worker lists the pieces, and reads the first batch that the cache lacks. It then waits for Next,
// so until then the read can still choose another replica. Afterwards it passes half of its pieces to a
// further worker whenever a core is idle. A worker on a hung disk may outlast Close.
type tabletGroups struct {
	reader *Reader
	id     catalog.TabletID
	scan   tabletScan
	pieces *store.PieceScan
	caller context.Context
	ctx    context.Context // ends with caller, with the first error, or with Close
	cancel context.CancelCauseFunc

	found    []*groupcache.Entry // written by the first worker before isReady is closed
	firstErr error               // likewise
	isReady  chan struct{}       // closed once the disk has responded
	isChosen chan struct{}       // closed by Next
	helpers  sync.WaitGroup      // the further workers; the first one waits for them
	hasEnded chan struct{}       // closed once no worker uses the sink or the files
}

// openGroups starts to aggregate this node's replica.
func (r *Reader) openGroups(ctx context.Context, local Replica, scan tabletScan) (localStream, error) {
	pieces, err := local.Tablet.ScanPieces(scan.options(local.Tablet))
	if err != nil {
		return nil, explainTooOld(local, scan, err)
	}
	t := &tabletGroups{
		reader: r, id: catalog.TabletID(local.Tablet.Spec().ID), scan: scan, pieces: pieces, caller: ctx,
		isReady: make(chan struct{}), isChosen: make(chan struct{}), hasEnded: make(chan struct{}),
	}
	t.ctx, t.cancel = context.WithCancelCause(ctx)
	r.Go(func(context.Context) {
		growStack()
		t.run()
	})
	return t, nil
}

// run is the first worker.
func (t *tabletGroups) run() {
	w := &pieceWorker{tablet: t}
	var err error
	if t.found, w.todo, err = t.divide(); err == nil {
		err = w.work()
	}
	if err != nil {
		t.cancel(err)
	}

	t.helpers.Wait()
	if err := t.pieces.Close(); err != nil {
		t.cancel(err)
	}
	close(t.hasEnded)
	if !w.isReady {
		t.firstErr = err
		close(t.isReady)
	}
}

// divide returns what the cache has of the tablet, and the pieces that have to be read.
func (t *tabletGroups) divide() (found []*groupcache.Entry, missed []missedPiece, err error) {
	var all []store.Piece
	if a := t.scan.aggregation; a.wantsOnlyExtremes() && t.scan.plan.Rest == nil {
		all, err = t.pieces.ListExtremes(a.extremes)
	} else {
		all, err = t.pieces.List()
	}
	if err != nil {
		return nil, nil, err
	}
	found, missed = t.read().lookUpPieces(t.id, all, t.scan.sink.remembersPieces)
	if t.scan.cold == nil {
		return found, missed, nil
	}

	coldBytes := int64(0)
	for i := range missed {
		bytes, err := t.pieces.ColdBytes(&missed[i].Piece)
		if err != nil {
			return nil, nil, err
		}
		coldBytes += bytes
	}
	return found, missed, t.scan.cold.spend(coldBytes)
}

func (t *tabletGroups) read() *aggregateRead { return t.scan.sink.state.read }

// answers implements localStream.
func (t *tabletGroups) answers(limit time.Duration) bool {
	_, ok := awaitProgress(t.caller, t.isReady, t.pieces.Steps, limit)
	return ok
}

// readyError implements localStream.
func (t *tabletGroups) readyError() error { return t.firstErr }

// Next implements query.Stream. It must be called only once.
func (t *tabletGroups) Next() (*batch.Batch, error) {
	close(t.isChosen)
	select {
	case <-t.hasEnded:
	case <-t.ctx.Done():
	}
	if err := context.Cause(t.ctx); err != nil {
		return nil, err
	}
	t.scan.sink.addFound(t.found...)
	return nil, io.EOF
}

// Close implements query.Stream.
func (t *tabletGroups) Close() error {
	t.cancel(errReadEnded)
	return nil
}

// errReadEnded stops the workers of a read that no longer waits for them.
var errReadEnded = errors.New("read: the aggregation has ended")

// pieceWorker is one goroutine that aggregates pieces.
type pieceWorker struct {
	tablet  *tabletGroups
	todo    []missedPiece // starts with the piece that is being read
	isReady bool          // it has had a response of the disk
	hasSlot bool          // it holds an element of aggregateRead.slots

	scanner       *store.Scanner // of the current run
	runLength     int            // how many pieces of todo it has
	hasBegunPiece bool           // it has added rows of todo[0]

	shared *groupState // from the sink, for the rows that are not remembered; nil until it has some
	span   *pieceSpan  // nil unless it has read pieces that will be remembered
	add    func(*batch.Batch) error
}

// pieceSpan is consecutive pieces whose groups become one entry.
type pieceSpan struct {
	cachePlace
	state *groupState
}

// rowsPerGroupMin is the ratio of rows to groups from which an entry ends with its piece. With more
// groups, it would take too much memory and save too little, so the next pieces join it.
const rowsPerGroupMin = 32

// work aggregates the pieces of w.todo, or passes them on.
func (w *pieceWorker) work() (err error) {
	for len(w.todo) > 0 && err == nil {
		err = w.readRun()
	}
	if w.shared != nil {
		w.tablet.scan.sink.returnState(w.shared)
	}
	if w.hasSlot {
		<-w.tablet.read().slots
	}
	return err
}

// readRun aggregates the next pieces that one scan can read.
func (w *pieceWorker) readRun() error {
	t, first := w.tablet, w.todo[0]
	run := []store.Piece{first.Piece}
	for _, next := range w.todo[1:] {
		if !next.Follows(&run[len(run)-1]) || next.remembers != first.remembers {
			break
		}
		run = append(run, next.Piece)
	}
	w.scanner, w.runLength = t.pieces.Read(run), len(run)
	defer w.scanner.Close()
	rows, err := t.reader.aggregationInput(w.scanner, t.scan)
	if err != nil {
		return err
	}

	if err := Each(rows, w.addRows); err != nil {
		return err
	}
	return w.advanceTo(math.MaxInt)
}

// advanceTo ends the pieces of the run that precede a row, including those without a match.
func (w *pieceWorker) advanceTo(row int) error {
	err := w.awaitTurn()
	for err == nil && w.runLength > 0 && row >= w.todo[0].Next {
		err = w.endPiece()
	}
	return err
}

// awaitTurn returns once the worker may use the sink and a core. The first worker takes its slot only
// after the disk has responded, or waiting for it would look like a hung disk.
func (w *pieceWorker) awaitTurn() error {
	t := w.tablet
	if w.isReady {
		return context.Cause(t.ctx)
	}
	w.isReady = true
	close(t.isReady)
	select {
	case <-t.isChosen:
	case <-t.ctx.Done():
		return context.Cause(t.ctx)
	}
	select {
	case t.read().slots <- struct{}{}:
		w.hasSlot = true
		return nil
	case <-t.ctx.Done():
		return context.Cause(t.ctx)
	}
}

// addRows accumulates the last batch of the scanner.
func (w *pieceWorker) addRows(b *batch.Batch) error {
	if err := w.advanceTo(w.scanner.Position()); err != nil {
		return err
	}
	if !w.hasBegunPiece {
		w.hasBegunPiece = true
		w.shareIfIdle()
	}
	if w.add == nil {
		w.beginState()
	}
	return w.add(b)
}

// beginState chooses the state for the current piece.
func (w *pieceWorker) beginState() {
	t, piece := w.tablet, &w.todo[0]
	if piece.remembers && t.read().cache.HasSpace() {
		w.span = &pieceSpan{cachePlace: t.read().placeOfPiece(t.id, &piece.Piece), state: t.scan.sink.state.newChild()}
		w.add = w.span.state.adder()
		return
	}
	if w.shared == nil {
		w.shared = t.scan.sink.takeState()
	}
	w.add = w.shared.adder()
}

// endPiece moves on to the next piece.
func (w *pieceWorker) endPiece() error {
	if w.add == nil {
		w.beginState()
	}
	piece, span := &w.todo[0], w.span
	w.todo = w.todo[1:]
	w.hasBegunPiece = false
	w.runLength--
	endsRun := w.runLength == 0
	if endsRun {
		w.add, w.span = nil, nil
	}
	if span == nil {
		return nil
	}

	span.version.Next = piece.Next
	span.version.Dead += piece.Dead
	hasFewGroups := func(g *aggregate.Groups) bool { return rowsPerGroupMin*g.Len() <= piece.Next-span.key.First }
	if !endsRun && !span.state.satisfies(hasFewGroups) {
		return nil
	}
	w.add, w.span = nil, nil
	return span.state.seal(span.key, &groupcache.Entry{Version: span.version})
}

// sharedRowsMin is the fewest rows that are worth a further worker. Tests use as few as their pieces have.
var sharedRowsMin = func() int {
	if assert.Invariants {
		return 64
	}
	return 1 << 15
}()

// shareIfIdle passes the later half of the rows to a new worker, if a core has nothing to do.
func (w *pieceWorker) shareIfIdle() {
	t := w.tablet
	slots := t.read().slots
	if len(slots) == cap(slots) || len(w.todo) < 2 || idleCores() == 0 {
		return
	}
	keep := halfOf(w.todo)
	if keep == len(w.todo) {
		return
	}
	select {
	case slots <- struct{}{}:
	default:
		return
	}

	helper := &pieceWorker{tablet: t, todo: w.todo[keep:], isReady: true, hasSlot: true}
	if keep < w.runLength {
		w.scanner.StopAt(w.todo[keep].First)
		w.runLength = keep
	}
	w.todo = w.todo[:keep]
	t.helpers.Go(func() {
		if err := helper.work(); err != nil {
			t.cancel(err)
		}
	})
}

// halfOf returns how many pieces a worker keeps. That is all of them if the others are not worth a worker.
func halfOf(pieces []missedPiece) (keep int) {
	total := 0
	for i := range pieces {
		total += pieces[i].Rows()
	}
	kept := 0
	for keep = 0; keep == 0 || 2*kept+pieces[keep].Rows() < total; keep++ {
		kept += pieces[keep].Rows()
	}
	if total-kept < sharedRowsMin {
		return len(pieces)
	}
	return keep
}
