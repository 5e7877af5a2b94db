package ingest

// Judge: what a dead letter would become under the present settings.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// DeadLetter is a record as nyala.dead_letters keeps it.
type DeadLetter struct {
	Topic     string
	Partition int32
	Offset    int64
	Timestamp int64 // microseconds since 1970
	Key       []byte
	Value     []byte
	Headers   []byte // the column's JSON; nil: no headers
}

// Verdict is what becomes of a dead letter that is judged once more.
type Verdict struct {
	// an entry of kind Rows with the row; nil: the letter is still refused. A second row deletes the
	// former key of an update.
	Row    []byte
	Op     batch.Op
	Stage  string // where it was refused
	Code   string
	Reason string

	needs *schema.Schema // as of its refusal
}

// Judge turns dead letters into rows under the present settings of their connector. Not safe for
// concurrent use.
type Judge struct {
	options   Options
	layout    *Layout
	version   uint32           // settings version of the converter
	settings  *SettingsVersion // of that version
	converter *converter
	schema    *schema.Schema // schema of the rows
	rows      *batch.Builder
}

// NewJudge makes the judge of a connector. It uses only the options for the table, the settings,
// the registry and the router.
func NewJudge(o Options) *Judge { return &Judge{options: o} }

// Table is the connector's table.
func (j *Judge) Table() string { return j.options.Table }

// Judge judges one letter. With dry it makes no range for the row. It fails if the table is missing
// or ctx is done.
func (j *Judge) Judge(ctx context.Context, l *DeadLetter, dry bool) (Verdict, error) {
	v, err := j.following(ctx, l, dry)
	if err != nil || v.Row == nil || j.layout.Schema.Range == nil {
		return v, err
	}
	refused, err := j.ensureRange(ctx, dry)
	if refused != nil {
		v = refused.verdict()
	}
	return v, err
}

func (r *refusal) verdict() Verdict {
	return Verdict{Stage: r.stage, Code: r.code, Reason: r.message, needs: r.needs}
}

// Row is the row that a letter is, whether the table has its range or not.
func (j *Judge) Row(ctx context.Context, l *DeadLetter) (Verdict, error) {
	if err := j.prepare(); err != nil {
		return Verdict{}, err
	}
	return j.convert(ctx, l)
}

func (j *Judge) convert(ctx context.Context, l *DeadLetter) (Verdict, error) {
	r := &kgo.Record{
		Topic: l.Topic, Partition: l.Partition, Offset: l.Offset, Timestamp: time.UnixMicro(l.Timestamp), Key: l.Key, Value: l.Value,
	}
	var err error
	if r.Headers, err = parseHeaders(l.Headers); err != nil {
		return Verdict{}, fmt.Errorf("ingest: dead letter of topic %s partition %d offset %d: %w", l.Topic, l.Partition, l.Offset, err)
	}
	j.rows.Reset()
	op, refused, err := j.converter.convertWaiting(ctx, r, j.rows)
	if err != nil {
		return Verdict{}, err
	}
	if former := j.converter.convertFormer(r, refused, j.rows); refused != nil && !former {
		return refused.verdict(), nil
	} else if refused != nil {
		op = batch.Delete // the new row is left out
	}
	view := j.rows.View()
	return Verdict{Op: op, Row: batch.AppendRows(nil, &view, batch.Header{SchemaVersion: j.schema.Version})}, nil
}

// prepare takes the table's present layout and the newest settings, and makes a new converter if
// they changed.
func (j *Judge) prepare() error {
	l, err := j.options.Router.Layout(j.options.Table)
	if err != nil {
		return err
	}
	d, err := j.options.settingsVersions()
	if err != nil {
		return err
	}
	j.settings = &d.Each[len(d.Each)-1]
	if s := j.settings.schema(l); j.layout == nil || j.version != d.Version || !sameSchema(j.schema, s) {
		if err := j.use(s); err != nil {
			return err
		}
	}
	j.layout, j.version = l, d.Version
	return nil
}

// use makes the converter for rows of a schema.
func (j *Judge) use(s *schema.Schema) error {
	c, err := j.settings.converter(s, j.options.Kafka.Registry)
	if err == nil {
		j.converter, j.schema, j.rows = c, s, batch.NewBuilder(s.Columns, 1)
	}
	return err
}

// ensureRange makes the row's range if there is none. With dry it only looks whether it was dropped.
func (j *Judge) ensureRange(ctx context.Context, dry bool) (*refusal, error) {
	column := j.rows.View().Columns[j.layout.Schema.Range.Column]
	v := column.Int(0)
	if dry && v >= j.layout.Floor {
		return nil, nil
	}
	_, _, err := ensure(ctx, j.options.Router, j.options.Table, j.layout, v)
	if errors.Is(err, ErrRangeDropped) {
		return &rangeDropped, nil
	} else if errors.Is(err, ErrRangeRefused) {
		return &rangeRefused, nil
	}
	return nil, err
}

// parseHeaders reads what headersJSON wrote.
func parseHeaders(text []byte) ([]kgo.RecordHeader, error) {
	if text == nil {
		return nil, nil
	}
	var list []headerJSON
	if err := json.Unmarshal(text, &list); err != nil {
		return nil, fmt.Errorf("headers: %w", err)
	}
	out := make([]kgo.RecordHeader, len(list))
	for i, h := range list {
		out[i] = kgo.RecordHeader{Key: h.Key, Value: h.Value}
	}
	return out, nil
}

// Claim is a verdict that was written down. The letter becomes this row, whatever is configured
// later.
type Claim struct {
	Source   offsets.Source // the run that claimed it
	Sequence int64          // the row's offset in it
	Op       batch.Op
	Row      []byte
}

// ErrClaim is the error of a claim that does not fit its table.
var ErrClaim = errors.New("claim does not fit")

// chunkOfClaims collects the rows of claims.
func chunkOfClaims(l *Layout, claims []Claim) (*chunk, error) {
	c := &chunk{decoded: newDecoded(l.Schema, len(claims)), schema: l.Schema}
	for i := range claims {
		p, err := batch.ParseWrite(alignedCopy(claims[i].Row))
		if err == nil && p.Header.SchemaVersion > l.Schema.Version {
			return nil, fmt.Errorf("ingest: claim %d of %s: got schema version %d, want at most the layout's %d: %w",
				claims[i].Sequence, claims[i].Source, p.Header.SchemaVersion, l.Schema.Version, errStale)
		}
		if err == nil && p.Batch.Rows != 1 && p.Batch.Rows != 2 {
			err = fmt.Errorf("%d rows, want 1 or 2", p.Batch.Rows)
		}
		if err == nil && p.Batch.Rows == 2 {
			err = appendRow(c.rows, l, &p.Batch, 1, batch.Delete)
			c.addFormer(claims[i].Sequence, int32(i))
		}
		if err == nil {
			err = appendRow(c.rows, l, &p.Batch, 0, claims[i].Op)
		}
		if err != nil {
			return nil, fmt.Errorf("ingest: claim %d of %s: %w: %w", claims[i].Sequence, claims[i].Source, err, ErrClaim)
		}
		c.offsets, c.records = append(c.offsets, claims[i].Sequence), append(c.records, int32(i))
		c.addOp(claims[i].Op)
	}
	c.seal()
	return c, nil
}

// alignedCopy copies b to an address that is a multiple of 8, as entries need.
func alignedCopy(b []byte) []byte { return append(make([]byte, 0, max(len(b), 8)), b...) }

// appendRow appends the row and matches columns by id. A column that the table got later has its
// default, and one that it has lost is left out.
func appendRow(rows *batch.Builder, l *Layout, from *batch.Batch, row int, op batch.Op) error {
	for i, want := range l.Schema.Columns {
		k := &rows.Columns[i]
		at := -1
		for c := range from.Columns {
			if from.Columns[c].ID == want.ID {
				at = c
			}
		}
		switch {
		case at >= 0 && from.Columns[at].Type != want.Type && from.Columns[at].Type != want.Narrow().Type:
			return fmt.Errorf("column %s is of type %s, want %s", want.Name, from.Columns[at].Type, want.Type)
		case at >= 0:
			k.AppendValue(from.Columns[at].Value(row))
			if from.Columns[at].IsKept(row) {
				k.KeepLast()
			}
		case want.Default != nil:
			k.AppendValue(*want.Default)
		case want.Nullable || op == batch.Delete:
			k.AppendNull()
		default:
			return fmt.Errorf("the row has no value for column %s, which the table got later and which must have one", want.Name)
		}
	}
	return nil
}
