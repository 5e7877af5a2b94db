package live

// Which Kafka records a snapshot holds, and which snapshot holds given records.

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
	"nyala/connector/iceberg"
	"nyala/connector/read"
	"nyala/connector/web"
	"nyala/offsets"
)

// summary is that of the snapshot of these listings.
func (s *Server) summary(ctx context.Context, p *present, listings []*listing) (map[string]string, error) {
	sources, err := json.Marshal(s.sources(ctx, p, listings))
	if err != nil {
		return nil, err
	}
	totals := map[string]int64{}
	add := func(files []iceberg.File, count, rows string) {
		var n, bytes int64
		for i := range files {
			n, bytes = n+files[i].Rows, bytes+files[i].Size
		}
		totals[count] += int64(len(files))
		totals[rows] += n
		totals["total-files-size"] += bytes
	}
	for _, l := range listings {
		add(l.RowSets, "total-data-files", "total-records")
		add(l.Runs, "total-data-files", "total-records")
		add(l.Deletes, "total-delete-files", "total-position-deletes")
	}
	out := map[string]string{iceberg.OffsetsKey: string(sources), "total-equality-deletes": "0"}
	for key, n := range totals {
		out[key] = strconv.FormatInt(n, 10)
	}
	return out, nil
}

// sources says which records the listings hold. A record below the checkpoint is in the settled
// table. So it is in the listings, unless its tablet has applied it after their instant.
func (s *Server) sources(ctx context.Context, p *present, listings []*listing) []api.ExportSource {
	out, places := []api.ExportSource{}, map[offsets.Source]int{}
	for _, c := range p.checkpoints {
		if writer, ok := p.View.Connector(c.Source.Connector); ok && writer.Table == p.Table.Name {
			id := read.TopicID(c.Source.Topic)
			places[c.Source] = len(out)
			out = append(out, api.ExportSource{
				Connector: writer.Name, Topic: s.topics.name(ctx, s.reader.Node, id), TopicID: id, Partition: c.Source.Partition, CompleteBelow: c.Next,
			})
		}
	}
	for _, l := range listings {
		for _, at := range l.Positions {
			if i, ok := places[at.Source]; ok {
				out[i].CompleteBelow, out[i].NothingFrom = min(out[i].CompleteBelow, at.LaterFrom), max(out[i].NothingFrom, at.NothingFrom)
			}
		}
	}
	for i := range out {
		out[i].NothingFrom = max(out[i].NothingFrom, out[i].CompleteBelow)
	}
	return out
}

// topics remembers the names of topics. Only the nodes that read them know those.
type topics struct {
	mu    sync.Mutex
	names map[string]string // by id
	asked time.Time
}

const (
	topicsAskEvery = 5 * time.Second // while a name is missing
	topicsAskLimit = time.Second
)

// name returns the name of a topic, "" if no node has said it.
func (t *topics) name(ctx context.Context, node read.Node, id string) string {
	t.mu.Lock()
	known, due := t.names[id], time.Since(t.asked) >= topicsAskEvery
	t.mu.Unlock()
	if known != "" || !due {
		return known
	}
	ctx, cancel := context.WithTimeout(ctx, topicsAskLimit)
	defer cancel()
	said := node.Offsets(ctx)
	t.mu.Lock()
	defer t.mu.Unlock()
	names := map[string]string{}
	for _, o := range said {
		names[o.TopicID] = max(names[o.TopicID], t.names[o.TopicID], o.Topic)
	}
	t.names, t.asked = names, time.Now()
	return names[id]
}

// wantedOffset asks for all records of a partition below next.
type wantedOffset struct {
	topic     string
	partition int32
	next      int64
}

var offsetPattern = regexp.MustCompile(`^\s*([A-Za-z0-9._-]+):([0-9]{1,9}):([0-9]{1,18})\s*$`)

// parseOffsets reads TOPIC:PARTITION:OFFSET, or several with commas between them.
func parseOffsets(text string) (wanted []wantedOffset, ok bool) {
	for one := range strings.SplitSeq(text, ",") {
		m := offsetPattern.FindStringSubmatch(one)
		if m == nil {
			return nil, false
		}
		partition, _ := strconv.ParseInt(m[2], 10, 32) // the pattern admits only what fits
		next, _ := strconv.ParseInt(m[3], 10, 64)
		wanted = append(wanted, wantedOffset{m[1], int32(partition), next})
	}
	return wanted, true
}

// lacking says which of the wanted records are not known to be in a snapshot; nil if all are.
func lacking(table string, sources []api.ExportSource, wanted []wantedOffset) error {
	for _, w := range wanted {
		found := slices.DeleteFunc(slices.Clone(sources), func(s api.ExportSource) bool {
			return s.Partition != w.partition || s.Topic != w.topic && s.TopicID != w.topic
		})
		if len(found) == 0 {
			status := http.StatusBadRequest
			if slices.ContainsFunc(sources, func(s api.ExportSource) bool { return s.Topic == "" }) {
				status = http.StatusServiceUnavailable // it may be that one
			}
			return web.Errorf(status, "source_not_found", "table %s does not read partition %d of topic %s: `nyala offsets` lists what it reads", table, w.partition, w.topic)
		}
		for _, s := range found {
			if s.CompleteBelow < w.next {
				return web.Errorf(http.StatusServiceUnavailable, "offset_not_reached",
					"table %s has partition %d of topic %s below offset %d, want below %d: ask again later", table, w.partition, w.topic, s.CompleteBelow, w.next)
			}
		}
	}
	return nil
}

// instantOf finds the oldest listed snapshot that is known to hold the wanted records.
func (s *Server) instantOf(ctx context.Context, p *present, wanted []wantedOffset) (int64, error) {
	var failed error
	lacks := func(at int64) error {
		listings, err := s.listAll(ctx, p, listingRequest{Version: p.Table.Schema.Version, At: at, NoFiles: true})
		if err != nil {
			failed = err
			return err
		}
		return lacking(p.Table.Name, s.sources(ctx, p, listings), wanted)
	}
	if err := lacks(p.newest()); err != nil {
		return 0, err
	}
	instants := p.instants()
	i := sort.Search(len(instants)-1, func(i int) bool { return lacks(instants[i]) == nil })
	return instants[i], failed
}
