package perf

// The shapes of data for perf ingest --shape: their flags, tables and records.

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"nyala/tools/broker"
)

const (
	shapeReference = "reference"
	shapeBackfill  = "backfill"
	shapeTables    = "tables"
	shapeWide      = "wide"
	shapeSustained = "sustained"
	shapeSteady    = "steady"
)

// The flags that each kind of run reads, besides commonFlags. Any other flag is rejected. The kind
// "" runs the nodes in this process.
var (
	commonFlags  = []string{"replicas", "memory", "dir", "json", "tls"}
	processFlags = []string{"shape", "brokers", "binary", "runs"}
	backlogFlags = slices.Concat(processFlags, []string{"events", "tablets", "partitions"})
	flagsOfShape = map[string][]string{
		"": {"events", "tablets", "partitions", "session", "for", "stored", "upserts", "rounds", "rate", "share", "freshness", "kills",
			"cpuprofile", "allocprofile", "samples"},
		shapeReference: slices.Concat(backlogFlags, []string{"session"}),
		shapeBackfill:  slices.Concat(backlogFlags, []string{"session", "days"}),
		shapeSustained: slices.Concat(backlogFlags, []string{"session", "first"}),
		shapeWide:      backlogFlags,
		shapeSteady:    slices.Concat(processFlags, []string{"tablets", "partitions", "session", "rate", "freshness"}),
		shapeTables:    slices.Concat(processFlags, []string{"tables", "idle", "rate", "freshness"}),
	}
)

const (
	sustainedEvents = 40e6 // the default of --events for the shape sustained
	tablesRate      = 400  // the default of --rate for the shape tables
	wideColumns     = 300
	wideFilled      = 30
)

// shapeFlags adds the flags that only runs with node processes read.
func (o *options) shapeFlags(f *pflag.FlagSet) {
	f.StringVar(&o.shape, "shape", shapeReference, "shape of the data: reference, backfill, tables, wide, sustained or steady")
	f.StringSliceVar(&o.brokers, "brokers", nil, "create temporary topics on the Kafka at these `addresses` (default: an embedded broker)")
	f.StringSliceVar(&o.binaries, "binary", nil,
		"run the nodes from this `file`, or a list to measure each in turn (default: this program)")
	f.IntVar(&o.runs, "runs", 1, "measure each --binary this many times, and report the medians")
	f.Int64Var(&o.days, "days", 90, "backfill: number of past days that the event times span")
	f.IntVar(&o.tables, "tables", 200, "tables: number of tables, each with its own topic")
	f.DurationVar(&o.idle, "idle", 10*time.Second, "tables: let the nodes settle for this long, then measure their idle CPU for as long")
	f.DurationVar(&o.first, "first", time.Minute, "sustained: compare the rate of this first period with the later rate")
}

// chooseShape sets o.shape to "" if the nodes run in this process. It applies the shape's defaults,
// and reports all errors in its flags.
func (o *options) chooseShape(f *pflag.FlagSet, tablets []int64) error {
	var errs []error
	need := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("perf: "+format, args...))
		}
	}
	if o.shape == "" || flagsOfShape[o.shape] == nil {
		return fmt.Errorf("perf: --shape %q: want reference, backfill, tables, wide, sustained or steady", o.shape)
	}
	kind := "to the shape " + o.shape + ", which runs node processes"
	if !slices.ContainsFunc(processFlags, f.Changed) {
		o.shape, kind = "", "without --shape"
	}
	f.Visit(func(flag *pflag.Flag) {
		need(slices.Contains(commonFlags, flag.Name) || slices.Contains(flagsOfShape[o.shape], flag.Name),
			"--%s does not apply %s", flag.Name, kind)
	})
	if o.shape == shapeSustained && !f.Changed("events") {
		o.events = sustainedEvents
	}
	if o.shape == shapeTables && o.rate == 0 {
		o.rate = tablesRate
	}
	need(o.shape == "" || len(tablets) == 1, "--tablets: a list does not apply %s", kind)
	need(o.shape != shapeSteady || o.rate*o.freshness.Milliseconds() >= 1000, "the shape steady needs a --rate, and --freshness above 0")
	need(o.runs > 0, "--runs %d: want at least 1", o.runs)
	need(o.tables > 0 && o.tables <= 1000, "--tables %d: want 1 to 1000", o.tables)
	need(o.first > 0, "--first %s: want more than 0", o.first)
	need(!f.Changed("rate") || o.shape != shapeTables || o.freshness > 0, "--rate does not apply with --freshness 0")
	need(!f.Changed("brokers") || len(o.brokers) > 0, "--brokers: want host:port, or a list")
	need(!f.Changed("binary") || len(o.binaries) > 0, "--binary: want a file, or a list")
	for _, binary := range o.binaries {
		_, err := exec.LookPath(binary)
		need(err == nil, "--binary: %w", err)
	}
	return errors.Join(errs...)
}

// table returns the configuration of the table of events.
func (o *options) table() string {
	all := broker.EventColumns()
	columns := strings.Replace(broker.ColumnsYAML(all), "session, type: uuid", "session, type: "+o.session, 1)
	if o.shape == shapeWide {
		columns = broker.ColumnsYAML(all[:3]) // the primary key
		for i := range wideColumns {
			columns += fmt.Sprintf("\n      - {name: f%d, type: %s, nullable: true}", i, []string{"int64", "string"}[i%2])
		}
	}
	text := fmt.Sprintf(eventsTable, columns, o.tablets)
	if o.every != "" {
		text += fmt.Sprintf("    range: {column: event_time, every: %s}\n", o.every)
	}
	return text
}

const eventsTable = `tables:
  - name: events
    columns:%s
    primary_key: [tenant, event_time, event_id]
    hash: {columns: [event_id], buckets: %d}
`

// values returns a function that generates the next record of the shape's backlog. Each has a new key.
func (o *options) values(now time.Time) func() []byte {
	generator := broker.NewGenerator(1, eventsBegin, eventsStep.Microseconds(), 0)
	random := rand.New(rand.NewPCG(1, 2))
	fields := random.Perm(wideColumns)
	var e broker.Event
	return func() []byte {
		generator.Next(&e)
		switch o.shape {
		case shapeWide:
			return wideValue(&e, fields, random)
		case shapeBackfill:
			e.EventTime = now.UnixMicro() - random.Int64N(o.days*(24*time.Hour).Microseconds())
		}
		return e.AppendJSON(make([]byte, 0, 320))
	}
}

// wideValue returns an event's key with a random choice of the fields, in random order.
func wideValue(e *broker.Event, fields []int, random *rand.Rand) []byte {
	b := fmt.Appendf(make([]byte, 0, 512), `{"tenant":%d,"event_time":%d,"event_id":%d`, e.Tenant, e.EventTime, e.EventID)
	for i := range wideFilled {
		j := i + random.IntN(len(fields)-i)
		fields[i], fields[j] = fields[j], fields[i]
		b = strconv.AppendInt(append(b, `,"f`...), int64(fields[i]), 10)
		if fields[i]%2 == 0 {
			b = strconv.AppendInt(append(b, `":`...), random.Int64N(100_000), 10)
		} else {
			b = append(strconv.AppendInt(append(b, `":"v`...), random.Int64N(100), 10), '"')
		}
	}
	return append(b, '}')
}
