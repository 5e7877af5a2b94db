package verify

// The trace of one record. Nothing is stored for it: the record is decoded again, and compared with
// the table.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// position names a record.
type position struct {
	topic     string
	partition int32
	offset    int64
}

func (p position) String() string { return fmt.Sprintf("%s:%d:%d", p.topic, p.partition, p.offset) }

func parsePosition(text string) (position, error) {
	if parts := strings.Split(strings.TrimSpace(text), ":"); len(parts) == 3 && parts[0] != "" {
		partition, err := strconv.ParseUint(parts[1], 10, 31)
		offset, err2 := strconv.ParseUint(strings.ReplaceAll(parts[2], ",", ""), 10, 62) // reports print 1,234
		if err == nil && err2 == nil {
			return position{parts[0], int32(partition), int64(offset)}, nil
		}
	}
	return position{}, web.BadRequest("record %.100q: want TOPIC:PARTITION:OFFSET, such as app-events:0:1234", text)
}

// ServeTrace responds with an api.Trace for each connector of a record's topic.
func (s *Server) ServeTrace(w http.ResponseWriter, req *http.Request) error {
	values := req.URL.Query()
	at, err := parsePosition(values.Get("record"))
	if err != nil {
		return err
	}
	memory, err := s.admit(req.Context())
	if err != nil {
		return err
	}
	defer s.Reader.Budget.Release(memory)
	var traces []api.Trace
	for _, c := range s.Connectors() {
		k, known := s.Reader.Node.Catalog().Connector(c.Name)
		if !known || !slices.Contains(k.Topics, at.topic) && !slices.Contains(c.Topics, at.topic) {
			continue
		}
		if err := access.CheckRead(req.Context(), c.Table); err != nil { // names the table in the audit log
			return err
		}
		t := tracer{reader: s.Reader, at: at, Trace: api.Trace{Connector: c.Name, Table: c.Table}}
		if err := s.trace(req.Context(), &t, Options{MemoryBytes: memory}); err != nil {
			return err
		}
		traces = append(traces, t.Trace)
	}
	if traces == nil {
		return web.Errorf(http.StatusNotFound, "no_connector", "no connector reads topic %q: nyala offsets lists the topics", at.topic)
	}
	return web.WriteJSON(w, traces)
}

func (s *Server) trace(ctx context.Context, t *tracer, o Options) (err error) {
	if o.Connectors, err = s.connectorsOf(t.Table); err != nil {
		return err
	}
	if t.Run, err = s.prepare(ctx, t.Table, o); err != nil {
		return err
	}
	defer t.Close()
	if err := t.readGaps(ctx); err != nil {
		return err
	}
	return t.trace(ctx)
}

// tracer traces a record for one connector, in the snapshot of a Run.
type tracer struct {
	*Run
	api.Trace
	reader *read.Reader
	at     position
	source *source
	open   bool         // the checkpoint has not passed the record
	lost   []*tracedRow // the rows that the table does not match, until their cause is found
}

func (t *tracer) conclude(outcome, format string, args ...any) {
	t.Outcome, t.Reason = outcome, fmt.Sprintf(format, args...)
}

func (t *tracer) trace(ctx context.Context) error {
	i := slices.IndexFunc(t.sources, func(s source) bool {
		return s.Connector == t.Connector && s.topic == t.at.topic && s.Partition == t.at.partition
	})
	if i < 0 {
		t.conclude(api.TraceNotRead, "the connector has read nothing from partition %d, or the topic was deleted", t.at.partition)
		return nil
	}
	t.source = &t.sources[i]
	s, offset := t.source, t.at.offset
	covers := func(r offsets.Range) bool { return r.First <= offset && offset < r.Next }
	switch options, floor, read := t.lastRun(); {
	case slices.ContainsFunc(s.gaps, func(g gap) bool { return covers(g.Range) }):
		t.conclude(api.TraceGap, "it could not be read from Kafka: nyala gaps has the cause")
	case read:
		return t.traceRecord(ctx, options, floor)
	case slices.ContainsFunc(s.skips, covers):
		t.conclude(api.TraceGap, "a seek skipped it")
	case offset < s.Begun:
		t.conclude(api.TraceNotRead, "the connector started at offset %d", s.Begun)
	default:
		t.conclude(api.TraceNotRead, "the connector has only read the offsets below %d", s.NothingFrom)
		if t.options().BadRecords == ingest.BadRecordFail {
			t.traceBadRecord(ctx)
		}
	}
	return nil
}

// unreadTimeout bounds the lookup of a record that was not read, and so may not exist.
const unreadTimeout = 5 * time.Second

// traceBadRecord shows an unread record if it stops its partition. It has no dead letter.
func (t *tracer) traceBadRecord(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, unreadTimeout)
	defer cancel()
	wanted := ingest.RereadSource{Source: t.source.Source.Source, Wanted: offsets.Range{First: t.at.offset, Next: t.at.offset + 1}}
	err := t.reread(ctx, t.options(), []ingest.RereadSource{wanted}, func(in *ingest.Reread) error {
		if !in.Gone && in.Letters.Rows > 0 {
			cell := func(name string) []byte {
				return slices.Clone(in.Letters.Columns[schema.DeadLetters().Position(name)].Bytes(0))
			}
			t.conclude(api.TraceNotRead, "it is a bad record, and stops its partition: %s", cell("reason"))
			t.Key, t.Value = cell("key"), cell("value")
		}
		return nil
	})
	if err != nil {
		t.Reason += fmt.Sprintf(", and Kafka did not return this one: %v", err)
	}
}

// options returns the connector's current options.
func (t *tracer) options() ingest.Options {
	return t.o.Connectors[slices.IndexFunc(t.o.Connectors, func(o ingest.Options) bool { return o.Name == t.Connector })]
}

// lastRun returns the options of the last run that read the record. Records below floor cannot be
// decoded again.
func (t *tracer) lastRun() (options ingest.Options, floor int64, read bool) {
	s, offset := t.source, t.at.offset
	options = t.options()
	if s.Begun <= offset && offset < s.NothingFrom {
		t.open = offset >= s.CompleteBelow
		return options, s.Copied, true
	}
	for _, run := range slices.Backward(t.o.ended[t.Connector]) {
		for _, span := range run.Read {
			switch {
			case span.Source(t.Connector) != s.Source.Source || offset < span.First || offset >= span.Next:
			case run.Versions == nil:
				return options, span.Next, true
			default:
				return run.options, t.o.Table.CopiedBelow(run.Versions, s.Source.Source), true
			}
		}
	}
	return options, 0, false
}

// traceRecord decodes the record again.
func (t *tracer) traceRecord(ctx context.Context, options ingest.Options, floor int64) error {
	t.conclude(api.TraceUnknown, "it was processed, but Kafka has deleted it, or its settings are no longer known after a rebuild or seeks")
	wanted := ingest.RereadSource{Source: t.source.Source.Source, Floor: floor,
		Wanted: offsets.Range{First: t.at.offset, Next: t.at.offset + 1}}
	err := t.reread(ctx, options, []ingest.RereadSource{wanted}, func(in *ingest.Reread) error {
		switch {
		case in.Gone:
		case in.Letters.Rows > 0:
			t.conclude(api.TraceDeadLetter, "%s; it is not in %s: it has expired, was deleted, or is in flight",
				in.Letters.Columns[schema.DeadLetters().Position("reason")].Bytes(0), schema.DeadLettersTable)
		case in.Rows.Rows > 0:
			return t.traceRows(ctx, in)
		case len(in.Truncations) > 0:
			t.conclude(api.TraceTruncation, "it deletes the earlier rows of its source table")
		case in.Skipped > 0:
			t.conclude(api.TraceFiltered, "the connector's settings skip it, such as by where, or it holds no row")
		default:
			t.conclude(api.TraceUnknown, "Kafka has no record here: it is a transaction marker, was aborted, or was compacted")
		}
		return nil
	})
	if err != nil {
		return err
	}
	overflowed, err := t.overflowedIn(ctx, options.Run)
	switch {
	case err != nil:
		return err
	case overflowed:
		t.Rows = nil
	case t.Outcome == api.TraceRows && slices.ContainsFunc(t.Rows, isPlaced): // any other dead letter is from before a rewind
		return t.findCauses(ctx)
	}
	return t.traceLetter(ctx)
}

// overflowedIn reports whether the record has the dead letter of an overflow in a run.
func (t *tracer) overflowedIn(ctx context.Context, run uint32) (bool, error) {
	if !t.overflows.possible {
		return false, nil
	}
	letter, err := t.systemRow(ctx, schema.DeadLettersTable, schema.DeadLetters())
	if err != nil || letter == nil {
		return false, err
	}
	in, is := overflowRun(letter[schema.DeadLetters().Position("reason")].Bytes)
	return is && in == run, nil
}

func isPlaced(row api.TracedRow) bool { return row.Outcome != api.TraceLate }

// traceLetter reports the record's stored dead letter, if it has one.
func (t *tracer) traceLetter(ctx context.Context) error {
	letter, err := t.systemRow(ctx, schema.DeadLettersTable, schema.DeadLetters())
	if err != nil || letter == nil {
		return err
	}
	t.conclude(api.TraceDeadLetter, "%s", letter[schema.DeadLetters().Position("reason")].Bytes)
	s := schema.Replays()
	claim, err := t.systemRow(ctx, schema.ReplaysTable, s)
	if at := s.Position("replayed"); claim != nil && !claim[at].Null {
		t.Reason += "; it was replayed at " + string(schema.AppendText(nil, s.Columns[at].Type, claim[at]))
	}
	return err
}

// systemRow returns the record's row in a system table, or nil.
func (t *tracer) systemRow(ctx context.Context, table string, s *schema.Schema) (row values, err error) {
	in, err := t.reader.Rows(ctx, table, query.Request{Where: []string{fmt.Sprint("offset = ", t.at.offset)}})
	if err != nil {
		return nil, err
	}
	err = each(in.Stream, nil, func(b *batch.Batch) error {
		for i := range b.Rows {
			if source, _ := originOf(s, "offset").of(b, i); source == t.source.Source.Source {
				row = valuesOf(b, i)
			}
		}
		return nil
	})
	return row, err
}
