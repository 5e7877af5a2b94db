package live

// The mapping between snapshots and the Kafka records that they contain.

import (
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/iceberg"
	"nyala/connector/read"
	"nyala/connector/web"
	"nyala/offsets"
)

// totals counts files and their rows.
type totals struct{ dataFiles, records, deleteFiles, deletes, bytes int64 }

func (t *totals) add(o totals) {
	*t = totals{t.dataFiles + o.dataFiles, t.records + o.records, t.deleteFiles + o.deleteFiles, t.deletes + o.deletes, t.bytes + o.bytes}
}

func (t *totals) addFiles(l *listing) {
	for _, files := range [][]iceberg.File{l.RowSets, l.Runs} {
		for _, f := range files {
			t.add(totals{dataFiles: 1, records: f.Rows, bytes: f.Size})
		}
	}
	for _, f := range l.Deletes {
		t.add(totals{deleteFiles: 1, deletes: f.Rows, bytes: f.Size})
	}
}

// summary returns the summary of a snapshot. It is empty while the rows and offsets of a tablet are unknown.
func (s *Server) summary(ctx context.Context, p *present, c contents) (map[string]string, error) {
	if len(p.waiting) > 0 {
		return nil, nil
	}
	sources, err := json.Marshal(s.sources(ctx, p, c.listings))
	if err != nil {
		return nil, err
	}
	var t totals
	for _, l := range c.listings {
		t.addFiles(l)
	}
	for _, st := range c.groups {
		t.add(st.totals)
	}
	text := func(n int64) string { return strconv.FormatInt(n, 10) }
	return map[string]string{
		iceberg.OffsetsKey: string(sources), "total-files-size": text(t.bytes),
		"total-data-files": text(t.dataFiles), "total-records": text(t.records),
		"total-delete-files": text(t.deleteFiles), "total-position-deletes": text(t.deletes), "total-equality-deletes": "0",
	}, nil
}

// sources reports which records the listings contain. A record below the checkpoint is in the
// settled table, so it is in the listings unless its tablet applied it after their instant.
func (s *Server) sources(ctx context.Context, p *present, listings []*listing) []api.ExportSource {
	out, places := []api.ExportSource{}, map[offsets.Source]int{}
	for _, c := range p.checkpoints {
		if writer, ok := p.View.Connector(c.Source.Connector); ok && writer.Table == p.Table.Name {
			id := read.TopicID(c.Source.Topic)
			places[c.Source] = len(out)
			out = append(out, api.ExportSource{
				Connector: writer.Name, Topic: s.topics.name(ctx, s.reader.Node, id), TopicID: id, Partition: c.Source.Partition,
				CompleteBelow: c.Next,
			})
		}
	}
	for _, l := range listings {
		for _, at := range l.Positions {
			if i, ok := places[at.Source.Plain()]; ok {
				out[i].CompleteBelow, out[i].NothingFrom = min(out[i].CompleteBelow, at.LaterFrom), max(out[i].NothingFrom, at.NothingFrom)
			}
		}
	}
	for i := range out {
		out[i].NothingFrom = max(out[i].NothingFrom, out[i].CompleteBelow)
	}
	return out
}

// topics caches topic names, which only the nodes that consume the topics know.
type topics struct {
	mu      sync.Mutex
	names   map[string]string // by id
	queried time.Time
}

const (
	topicsQueryEvery = 5 * time.Second // while a name is unknown
	topicsQueryLimit = time.Second
)

// name returns the name of a topic, or "" if no node has reported it.
func (t *topics) name(ctx context.Context, node read.Node, id string) string {
	t.mu.Lock()
	known, due := t.names[id], time.Since(t.queried) >= topicsQueryEvery
	t.mu.Unlock()
	if known != "" || !due {
		return known
	}
	ctx, cancel := context.WithTimeout(ctx, topicsQueryLimit)
	defer cancel()
	reported := node.Offsets(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	names := map[string]string{}
	for _, o := range reported {
		names[o.TopicID] = max(names[o.TopicID], t.names[o.TopicID], o.Topic)
	}
	t.names, t.queried = names, time.Now()
	return names[id]
}

// wantedOffset requests all records of a partition below next.
type wantedOffset struct {
	topic     string
	partition int32
	next      int64
}

var offsetPattern = regexp.MustCompile(`^\s*([A-Za-z0-9._-]+):([0-9]{1,9}):([0-9]{1,18})\s*$`)

// parseOffsets parses a comma-separated list of TOPIC:PARTITION:OFFSET.
func parseOffsets(text string) (wanted []wantedOffset, ok bool) {
	for one := range strings.SplitSeq(text, ",") {
		m := offsetPattern.FindStringSubmatch(one)
		if m == nil {
			return nil, false
		}
		partition, _ := strconv.ParseInt(m[2], 10, 32) // the pattern rules out overflow
		next, _ := strconv.ParseInt(m[3], 10, 64)
		wanted = append(wanted, wantedOffset{m[1], int32(partition), next})
	}
	return wanted, true
}

// withoutFormerNames leaves a topic that was recreated, or left for a mirror, only its id. Its name now
// stands for the new topic, whose offsets it will never reach.
func withoutFormerNames(view *catalog.Snapshot, sources []api.ExportSource) []api.ExportSource {
	isGone := func(s api.ExportSource) bool {
		k, ok := view.Connector(s.Connector)
		return ok && slices.ContainsFunc(k.Known, func(t catalog.KnownTopic) bool { return t.Deleted && read.TopicID(t.ID) == s.TopicID })
	}
	current := map[string]bool{}
	for _, s := range sources {
		current[s.Topic] = current[s.Topic] || !isGone(s)
	}
	for i, s := range sources {
		if s.Topic != "" && current[s.Topic] && isGone(s) {
			sources[i].Topic = s.TopicID
		}
	}
	return sources
}

// lacking returns an error for the first wanted offset that a snapshot is not known to contain, or
// nil.
func lacking(table string, sources []api.ExportSource, wanted []wantedOffset) error {
	for _, w := range wanted {
		found := slices.DeleteFunc(slices.Clone(sources), func(s api.ExportSource) bool {
			return s.Partition != w.partition || s.Topic != w.topic && s.TopicID != w.topic
		})
		if len(found) == 0 {
			status := http.StatusBadRequest
			if slices.ContainsFunc(sources, func(s api.ExportSource) bool { return s.Topic == "" }) {
				status = http.StatusServiceUnavailable // the topic with the unknown name may be the wanted one
			}
			return web.Errorf(status, "source_not_found",
				"table %s does not read partition %d of topic %s: `nyala offsets` lists what it reads", table, w.partition, w.topic)
		}
		for _, s := range found {
			if s.CompleteBelow < w.next {
				return web.Errorf(http.StatusServiceUnavailable, "offset_not_reached",
					"table %s has partition %d of topic %s below offset %d, want below %d: retry later",
					table, w.partition, w.topic, s.CompleteBelow, w.next)
			}
		}
	}
	return nil
}

// instantOf finds the oldest listed snapshot that is known to contain the wanted records.
func (s *Server) instantOf(ctx context.Context, p *present, wanted []wantedOffset) (int64, error) {
	if len(p.waiting) > 0 {
		return 0, errWaiting(p.waiting[0], "the offsets of the table are unknown: retry when cold storage responds")
	}
	var failed error
	lacks := func(at int64) error {
		c, err := s.listAll(ctx, p, listingRequest{Version: p.Table.Schema.Version, At: at, NoFiles: true})
		if err != nil {
			failed = err
			return err
		}
		return lacking(p.Table.Name, withoutFormerNames(p.View, s.sources(ctx, p, c.listings)), wanted)
	}
	if err := lacks(p.newest()); err != nil {
		return 0, err
	}
	instants := p.instants()
	i := sort.Search(len(instants)-1, func(i int) bool { return lacks(instants[i]) == nil })
	return instants[i], failed
}
