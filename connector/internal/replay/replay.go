package replay

// Replay: dead letters become rows, once: judge, claim, carry out, mark.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/system"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// Replay puts dead letters in again: those that their connector would take today become rows of its
// table, once, whatever is interrupted or done twice.
//
// It decides first, and carries out then.
//
//  1. Judge. A letter that nobody has taken up is decoded by its connector's present settings. One
//     that is still no row is only counted.
//  2. Claim. What it becomes - the very row - goes into nyala.replays under the letter's key,
//     together with the run's random id and a sequence number. It is an insert: the first one wins,
//     so a letter is taken up once for ever, by one run, as one row. The next claims of a run are
//     written only after the last ones were acknowledged.
//  3. Carry out. Claims are read back and sent to their tablets as rows of the source
//     (replay:connector, run, 0) with the sequence number as the offset. A replay begins with the
//     claims of all runs, and sends those that a tablet's ledger lacks. Then it sends its own.
//  4. Mark. The claim gets the time. It keeps the row, which a tablet may lose in a recovery.
//
// Why this is exactly once. A row's tablet and bytes are fixed by its claim, not by what is
// configured when it is sent: so all who ever send it, the run itself, one that finishes it, one
// that wakes up after hours, send the same rows at the same offsets of the same source, which is
// all that the ledger needs. What a reader sees of a run's claims is all below some sequence
// number, so its segments never speak for a claim that it does not know. A mark is only a report:
// what is sent depends on the ledgers alone (ingest.ClaimWriter).
//
// Deciding when a letter is sent, and only noting that it is being worked on, was rejected:
// settings that change between two attempts could send one letter to two keys, and which of them
// was applied would be a question to all tablets.
type Replay struct {
	*Replayer
	request  Request
	run      offsets.TopicID
	writer   *ingest.ClaimWriter
	judges   map[string]*ingest.Judge // by connector; nil: there is none, see why
	why      map[string]string
	sequence int64
	progress api.Replay
	sample   []api.ReplayLetter
	report   func(api.Replay) error
}

// Options are the dependencies of a Replayer.
type Options struct {
	Node       string
	Connectors []configs.Connector
	OptionsOf  func(configs.Connector) (ingest.Options, error)
	System     *system.Group
	Reader     *read.Reader
	Router     func() ingest.Router // for the tables that exist at the time of the call
	WriteRows  func(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error)
	Acquire    func(ctx context.Context, bytes int64) error // takes memory for what is read
	Release    func(bytes int64)
	Faults     *control.Faults
	Now        func() time.Time
	Entropy    io.Reader
	Logger     *slog.Logger
	Breaks     Breaks
}

// Replayer starts the replays of a node.
type Replayer struct{ Options }

// New returns a Replayer.
func New(o Options) *Replayer { return &Replayer{o} }

// Breaks is how tests make the steps of replays small and interrupt them; zero values are
// those of users.
type Breaks struct {
	Letters   int // of one step
	EntryRows int
	After     func(ctx context.Context, step string) error // called after each step; an error ends the replay there
}

// Request selects letters; the zero value is all of them.
type Request struct {
	Where []string // conditions on nyala.dead_letters
	ours  []string // conditions on nyala.replays: whose earlier claims are carried out
	Limit int64    // letters looked at; 0: all
	Dry   bool
}

const (
	replayLetters = 2048    // of one step: each costs a read of nyala.replays
	replayBytes   = 1 << 20 // likewise, of what they hold
	replaySample  = 1000    // letters that a dry run lists
)

// Begin makes a replay that tells report how far it is. RunAll carries it out.
func (s *Replayer) Begin(request Request, report func(api.Replay) error) (*Replay, error) {
	r := s.newReplay(request)
	r.report = report
	if _, err := io.ReadFull(s.Entropy, r.run[:]); err != nil {
		return nil, fmt.Errorf("connector: id of a replay: %w", err)
	}
	r.progress.Run, r.progress.Dry = read.TopicID(r.run), request.Dry
	return r, nil
}

func (s *Replayer) newReplay(request Request) *Replay {
	r := &Replay{Replayer: s, request: request, judges: map[string]*ingest.Judge{}, why: map[string]string{}}
	r.writer = &ingest.ClaimWriter{Ledger: s.ledger}
	r.writer.TableWriter = ingest.TableWriter{Router: s.Router(), Write: r.write, EntryRows: s.Breaks.EntryRows}
	return r
}

// all replays what is selected, step by step.
func (r *Replay) all(ctx context.Context) error {
	if _, err := r.System.Latest(ctx); err != nil { // a node whose catalog is behind would judge by older settings
		return err
	}
	if !r.request.Dry {
		if err := r.carryOut(ctx, r.request.ours...); err != nil {
			return err
		}
	}
	letters, err := r.letters(ctx)
	if err != nil {
		return err
	}
	defer letters.Close()
	for {
		first := r.sequence
		claims, held, err := r.step(ctx, letters)
		more := err == nil
		if err == io.EOF {
			err = nil
		}
		if err == nil && claims.Rows() > 0 {
			if err = r.claim(ctx, claims); err == nil {
				err = r.carryOut(ctx, textIs("run", r.progress.Run), fmt.Sprint("sequence >= ", first))
			}
		}
		r.Release(held)
		if !r.request.Dry {
			r.progress.Elsewhere = r.sequence - r.progress.Replayed
		}
		if err != nil || !more {
			return err
		}
		if err := r.report(r.progress); err != nil {
			return err
		}
	}
}

// step judges the next letters, and returns the claims on those that are rows, and the memory that
// was taken for them. The error is io.EOF behind the last letter.
func (r *Replay) step(ctx context.Context, letters *freshLetters) (claims *batch.Builder, held int64, err error) {
	claims = ingest.SystemRows(schema.Replays())
	for seen := 0; seen < cmp.Or(r.Breaks.Letters, replayLetters) && held < replayBytes; seen++ {
		if r.request.Limit > 0 && r.progress.Letters >= r.request.Limit {
			return claims, held, io.EOF
		}
		if err := letters.next(); err != nil {
			return claims, held, err
		}
		size := letters.bytes()
		if err := r.Acquire(ctx, size); err != nil {
			return claims, held, err
		}
		held += size
		r.progress.Letters++
		l := letters.letter()
		verdict, table, err := r.judge(ctx, letters.connector(), l)
		if err != nil {
			return claims, held, err
		}
		switch {
		case verdict.Row == nil:
			r.refuse(letters.connector(), &verdict)
		case r.request.Dry:
			r.progress.Replayed++
		default:
			appendClaim(claims, letters, r, table, &verdict)
			r.sequence++
		}
		if r.request.Dry && len(r.sample) < replaySample {
			r.sample = append(r.sample, sampleOf(letters, table, &verdict))
		}
	}
	return claims, held, nil
}

// judge decides on a letter, if this node knows how.
func (r *Replay) judge(ctx context.Context, connector string, l *ingest.DeadLetter) (ingest.Verdict, string, error) {
	j, ok := r.judges[connector]
	if !ok {
		var err error
		if j, err = r.judgeOf(connector); err != nil {
			r.why[connector] = err.Error()
		}
		r.judges[connector] = j
	}
	if j == nil {
		return ingest.Verdict{Stage: "connector", Code: "not_running", Reason: r.why[connector]}, "", nil
	}
	v, err := j.Judge(ctx, l, r.request.Dry)
	return v, j.Table(), err
}

// judgeOf makes the judge of a connector. It decides by the settings in force, which are the same
// on all nodes.
func (s *Replayer) judgeOf(name string) (*ingest.Judge, error) {
	i := slices.IndexFunc(s.Connectors, func(c configs.Connector) bool { return c.Name == name })
	if i < 0 {
		return nil, fmt.Errorf("connector %s is not in the configuration of node %s: who took its records can no longer be asked", name, s.Node)
	}
	o, err := s.OptionsOf(s.Connectors[i])
	if err != nil {
		return nil, err
	}
	return ingest.NewJudge(o), nil
}

func (r *Replay) refuse(connector string, v *ingest.Verdict) {
	for i := range r.progress.Refused {
		if f := &r.progress.Refused[i]; f.Connector == connector && f.Stage == v.Stage && f.Code == v.Code {
			f.Letters++
			return
		}
	}
	r.progress.Refused = append(r.progress.Refused, api.ReplayRefusal{Connector: connector, Stage: v.Stage, Code: v.Code, Letters: 1, Reason: v.Reason})
}

// claim writes claims down. Those whose letter has one already change nothing.
func (r *Replay) claim(ctx context.Context, claims *batch.Builder) error {
	if err := r.hook(ctx, "judged"); err != nil {
		return err
	}
	if err := r.writer.WriteRows(ctx, schema.ReplaysTable, claims, batch.Insert); err != nil {
		return err
	}
	return r.hook(ctx, "claimed")
}

// carryOut sends the rows of the selected claims and marks them, in the order of the letters' keys,
// which is that of each run's sequence too. Claims that an older release marked have no row.
func (r *Replay) carryOut(ctx context.Context, where ...string) error {
	out, err := r.Reader.Rows(ctx, schema.ReplaysTable, query.Request{
		Columns: names(schema.Replays()), Where: append([]string{"row is not null"}, where...), Order: query.OrderKey,
	})
	if err != nil {
		return err
	}
	defer out.Stream.Close()
	for {
		open, err := nextClaims(out.Stream)
		if err == io.EOF {
			return nil
		}
		if err == nil {
			err = r.put(ctx, open)
		}
		if err != nil {
			return err
		}
	}
}

// put sends some claims, table by table, and marks those that are not marked.
func (r *Replay) put(ctx context.Context, open *openClaims) error {
	for table, rows := range open.byTable() {
		outcomes, err := r.send(ctx, table, open, rows)
		if err != nil {
			return err
		}
		if err := r.mark(ctx, open, rows, outcomes); err != nil {
			return err
		}
		for i, row := range rows {
			if open.run(row) == r.run {
				r.progress.Replayed++
			} else if !open.marked(row) || outcomes[i] == ingest.ClaimSent {
				r.progress.Finished++
			}
		}
	}
	return nil
}

// send has the rows of some claims on a table applied, and returns the outcome of each.
func (r *Replay) send(ctx context.Context, table string, open *openClaims, rows []int) (outcomes []ingest.ClaimOutcome, err error) {
	claims := make([]ingest.Claim, len(rows))
	for i, row := range rows {
		if claims[i], err = open.claim(row); err != nil {
			return nil, err
		}
	}
	outcomes, err = r.writer.Send(ctx, table, claims)
	if errors.Is(err, ingest.ErrClaim) {
		return nil, web.Errorf(http.StatusConflict, "claim_does_not_fit", "%v: the table %s has changed so that a letter that was taken up before does not fit any more", err, table)
	}
	if err != nil {
		return nil, err
	}
	return outcomes, r.hook(ctx, "put")
}

// mark says of claims that they are carried out. A claim whose range is gone gives up its row.
func (r *Replay) mark(ctx context.Context, open *openClaims, rows []int, outcomes []ingest.ClaimOutcome) error {
	marks := ingest.SystemRows(schema.Replays())
	for i, row := range rows {
		switch {
		case open.marked(row):
		case outcomes[i] == ingest.ClaimUnplaced:
			open.appendMark(marks, row, r.Now().UnixMicro(), "its range is no longer kept: there is no row")
		default:
			open.appendMark(marks, row, r.Now().UnixMicro(), "")
		}
	}
	if marks.Rows() == 0 {
		return nil
	}
	if err := r.writer.WriteRows(ctx, schema.ReplaysTable, marks, batch.Upsert); err != nil {
		return err
	}
	return r.hook(ctx, "marked")
}

// ledger implements ingest.ClaimWriter.Ledger.
func (s *Replayer) ledger(ctx context.Context, tablet uint64) (map[offsets.Source]int64, error) {
	entries, err := s.Reader.Ledger(ctx, catalog.TabletID(tablet), 0)
	next := map[offsets.Source]int64{}
	for _, e := range entries {
		next[e.Source] = e.Next
	}
	return next, err
}

// write proposes an entry. The error of an interruption leaves its fate open, as that of a lost
// connection does.
func (r *Replay) write(ctx context.Context, tablet uint64, entry []byte) (ingest.Answer, error) {
	answer, err := r.WriteRows(ctx, tablet, entry)
	if err == nil {
		err = r.hook(ctx, "entry")
	}
	return answer, err
}

// hook is where tests interrupt.
func (r *Replay) hook(ctx context.Context, step string) error {
	if r.Breaks.After == nil {
		return nil
	}
	return r.Breaks.After(ctx, step)
}
