package seek

// The positions of a request, and their offsets in Kafka.

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/store/where"
)

// kafkaTimeout bounds all lookups of one seek.
const kafkaTimeout = 10 * time.Second

// targets are the parsed positions of a request.
type targets struct {
	each    map[partition]*target
	others  *target // nil if they do not move
	renamed map[string]string
	force   bool
}

// toMirror reports whether a partition goes to the position after its stored records.
func (t targets) toMirror() bool {
	return t.others.isMirror() || slices.ContainsFunc(slices.Collect(maps.Values(t.each)), (*target).isMirror)
}

func (to *target) isMirror() bool { return to != nil && to.name == api.SeekMirror }

type partition struct {
	topic  string
	number int32
}

func (p partition) String() string { return fmt.Sprintf("%s:%d", p.topic, p.number) }

// target is a named position, a time or, if it has neither, an offset.
type target struct {
	name   string
	time   time.Time
	offset int64
}

const positionForms = "earliest, latest, mirror, group, start_from, or a past time such as -24h or 2026-11-20T10:00:00Z"

func parseTargets(req api.SeekRequest, now time.Time) (t targets, err error) {
	if req.To != "" || len(req.Partitions) == 0 && !req.Force { // force alone only ends an incomplete pause
		t.others = parsePosition(req.To, now)
		if t.others == nil {
			return t, web.BadRequest("cannot seek to %q: want TOPIC:PARTITION:OFFSET, %s", req.To, positionForms)
		}
	}
	t.each = map[partition]*target{}
	for _, p := range req.Partitions {
		at := partition{p.Topic, p.Partition}
		if t.each[at] != nil {
			return t, web.BadRequest("partition %s is listed twice", at)
		}
		if offset, err := strconv.ParseInt(p.To, 10, 64); err == nil {
			t.each[at] = &target{offset: offset}
		} else {
			t.each[at] = parsePosition(p.To, now)
			if t.each[at] == nil {
				return t, web.BadRequest("cannot seek %s to %q: want an offset, %s", at, p.To, positionForms)
			}
		}
	}
	t.renamed, t.force = req.Map, req.Force
	if len(t.renamed) > 0 && !t.toMirror() {
		return t, web.BadRequest("--map names the copies of topics, so it needs --to mirror")
	}
	return t, nil
}

// parsePosition returns nil for invalid text. That includes a number, which could be meant as an
// offset or as a time.
func parsePosition(text string, now time.Time) *target {
	if slices.Contains([]string{api.SeekEarliest, api.SeekLatest, api.SeekGroup, api.SeekStartFrom, api.SeekMirror}, text) {
		return &target{name: text}
	}
	_, notNumber := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if at, err := where.TimeOf(text, now); err == nil && notNumber != nil && at >= 0 && at <= now.UnixMicro() {
		return &target{time: time.UnixMicro(at)}
	}
	return nil
}

// resolve returns a command with the checkpoints that change, the gaps below those that are new, and
// the ends of the logs. move is nil unless the seek leaves its topics.
func (t targets) resolve(ctx context.Context, k *catalog.Connector, o ingest.Options, logs *ingest.Logs, move *mirror) (catalog.Seek,
	error) {
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	var c catalog.Seek
	for _, p := range logs.Partitions {
		c.Ends = append(c.Ends, positionIn(p, p.Next))
		to := cmp.Or(t.each[partitionOf(p)], t.others)
		from, started := o.Host.Checkpoint(p.Source)
		started = started && !k.Topic(p.Source.Topic).Moved
		var same catalog.Copy
		isCopy := false
		if move != nil {
			same, isCopy = move.found[partitionOf(p)]
		}
		if to == nil && move != nil && !started {
			return c, web.BadRequest("partition %s has no position, and would be read from its start: add one, or a position for all "+
				"other partitions, such as --to mirror", partitionOf(p))
		}
		if to == nil || to.isMirror() && !isCopy { // the latter is not part of a copy
			continue
		}
		next := same.Next
		if !to.isMirror() {
			var err error
			if next, err = to.offsetIn(ctx, logs, p, o); err != nil {
				return c, err
			}
		}
		m := catalog.Move{Position: positionIn(p, next), Name: p.Topic}
		_, diverged := k.DivergenceOf(p.Source)
		_, lags := k.LaggingTail(p.Source)
		if !started || from != next || diverged || lags { // a move also ends those two states
			c.To = append(c.To, m)
		}
		if !started && p.First < next && !isCopy && !t.toMirror() {
			g := catalog.Gap{Skip: catalog.Skip{Move: m, First: p.First}, Reason: catalog.SkipReason}
			if commit, err := logs.Commit(ctx, p); err == nil && commit == next { // as after a move to a mirror
				g.Reason = ingest.GapGroupCommit
			}
			c.Gaps = append(c.Gaps, g)
		}
	}
	return c, nil
}

// check rejects partitions that the connector does not read. It also rejects a request for only a
// part of a new topic, whose other partitions would then ignore start_from.
func (t targets) check(logs []ingest.Log, o ingest.Options) error {
	if len(logs) == 0 {
		return web.Errorf(http.StatusBadRequest, "source_not_found",
			"none of the topics of connector %s can be read: see nyala status. If a mirror has renamed them, first apply the new names",
			o.Name)
	}
	count, listed, begun := map[string]int32{}, map[string]int32{}, map[string]bool{}
	for _, p := range logs {
		_, ok := o.Host.Checkpoint(p.Source)
		count[p.Topic]++
		begun[p.Topic] = begun[p.Topic] || ok
	}
	for at := range t.each {
		listed[at.topic]++
		switch {
		case count[at.topic] == 0:
			return web.Errorf(http.StatusBadRequest, "source_not_found",
				"connector %s does not read topic %q: nyala offsets lists what it reads, such as %s", o.Name, at.topic, logs[0].Topic)
		case at.number < 0 || at.number >= count[at.topic]:
			return web.Errorf(http.StatusBadRequest, "source_not_found",
				"topic %s has no partition %d: want 0 to %d", at.topic, at.number, count[at.topic]-1)
		}
	}
	for topic, n := range listed {
		if t.others == nil && !begun[topic] && n < count[topic] && o.Start != (ingest.Start{}) {
			return web.BadRequest("connector %s has never read topic %s: list all its %d partitions, or add --to start_from for the others",
				o.Name, topic, count[topic])
		}
	}
	return nil
}

func (to *target) offsetIn(ctx context.Context, logs *ingest.Logs, p ingest.Log, o ingest.Options) (next int64, err error) {
	at, what := partition{p.Topic, p.Source.Partition}, "offset"
	next = to.offset
	switch {
	case to.name == api.SeekGroup:
		what = "the group's commit"
		if next, err = logs.Commit(ctx, p); err != nil {
			return 0, kafkaError(o, err)
		} else if next < 0 && p.Empty() {
			return p.First, nil
		} else if next < 0 {
			return 0, web.Errorf(http.StatusBadRequest, "commit_not_found",
				"group %s has no commit for %s: commit one, or add --to %s:OFFSET", o.Group, at, at)
		}
	case to.name == api.SeekStartFrom:
		next, err = logs.At(ctx, p, o.Start)
		return next, kafkaError(o, err)
	case to.name != "" || !to.time.IsZero():
		next, err = logs.At(ctx, p, ingest.Start{Latest: to.name == api.SeekLatest, Time: to.time})
		return next, kafkaError(o, err)
	}
	if next < p.First || next > p.Next {
		return 0, web.Errorf(http.StatusBadRequest, "offset_out_of_range",
			"%s %d is outside the log of %s: want %d to %d", what, next, at, p.First, p.Next)
	}
	return next, nil
}

// kafkaError converts the error of a lookup, which may be nil.
func kafkaError(o ingest.Options, err error) error {
	if err == nil {
		return nil
	}
	return web.Errorf(http.StatusServiceUnavailable, "kafka_unavailable", "nothing was changed: Kafka at %s: %s",
		strings.Join(o.Kafka.Brokers, ", "), strings.TrimPrefix(err.Error(), "ingest: "))
}
