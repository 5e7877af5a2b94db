package perf

// The breakdown of CPU time by stage, from a sampling profile.

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
)

// The stages that CPU time is divided into.
const (
	stageKafka   = "kafka"   // fetching, decompressing
	stageDecode  = "decode"  // JSON into columns
	stageIngest  = "ingest"  // routing, batching, sending
	stageRaft    = "raft"    // consensus and its network
	stageWAL     = "wal"     // writing and syncing the log
	stageApply   = "apply"   // indexing keys, keeping rows
	stageFlush   = "flush"   // sorting, encoding and writing files
	stageGC      = "gc"      // collecting garbage in the background
	stageRuntime = "runtime" // scheduling and anything unattributed
	stageOther   = "other"   // the rest of the node, and the benchmark itself
)

var stages = []string{stageKafka, stageDecode, stageIngest, stageRaft, stageWAL, stageApply, stageFlush, stageGC, stageRuntime, stageOther}

// claims map function name prefixes to stages. The innermost listed function in a stack decides, so
// unlisted code such as a codec or memmove is attributed to its caller.
var claims = []struct{ prefix, stage string }{
	{"github.com/twmb/franz-go/", stageKafka},
	{"nyala/ingest/decode", stageDecode},
	{"nyala/ingest.", stageIngest},
	{"nyala/raftlog/wal.", stageWAL},
	{"nyala/raftlog.", stageRaft},
	{"github.com/hashicorp/raft.", stageRaft},
	{"nyala/store/rowset.", stageFlush},
	{"nyala/store.", stageFlush}, // unless called from Apply
	{"nyala/connector", stageOther},
	{"runtime.gcBgMarkWorker", stageGC},
	{"runtime.bgsweep", stageGC},
	{"runtime.bgscavenge", stageGC},
}

const applies = "nyala/store.(*Tablet).Apply"

// stageOf returns the stage of a stack, which lists the innermost function first.
func stageOf(stack []string) string {
	for _, name := range stack {
		for _, c := range claims {
			if !strings.HasPrefix(name, c.prefix) {
				continue
			}
			if c.stage == stageFlush && slices.ContainsFunc(stack, func(f string) bool { return strings.HasPrefix(f, applies) }) {
				return stageApply
			}
			return c.stage
		}
	}
	if len(stack) > 0 && !strings.HasPrefix(stack[len(stack)-1], "runtime.") {
		return stageOther
	}
	return stageRuntime
}

// The numbers of the needed fields in profile.proto (github.com/google/pprof/proto).
const (
	profileSample, profileLocation, profileFunction, profileString = 2, 4, 5, 6
	sampleLocation, sampleValue                                    = 1, 2
	locationID, locationLine, lineFunction                         = 1, 4, 1
	functionID, functionName                                       = 1, 2
)

// byStage sums the CPU nanoseconds of a profile, as runtime/pprof writes it, by stage.
func byStage(profile []byte) (map[string]int64, error) {
	var raw []byte
	z, err := gzip.NewReader(bytes.NewReader(profile))
	if err == nil {
		raw, err = io.ReadAll(z)
	}
	parse := func(b []byte) message {
		m, failed := parseMessage(b)
		err = cmp.Or(err, failed)
		return m
	}
	p := parse(raw)
	names := map[uint64]string{} // by function
	for _, b := range p[profileFunction] {
		if f := parse(b); f.last(functionName) < uint64(len(p[profileString])) {
			names[f.last(functionID)] = string(p[profileString][f.last(functionName)])
		}
	}
	frames := map[uint64][]string{} // by location, innermost first
	for _, b := range p[profileLocation] {
		l := parse(b)
		for _, line := range l[locationLine] {
			frames[l.last(locationID)] = append(frames[l.last(locationID)], names[parse(line).last(lineFunction)])
		}
	}
	sums := map[string]int64{}
	for _, b := range p[profileSample] {
		s := parse(b)
		var stack []string
		for _, l := range s.numbers(sampleLocation) {
			stack = append(stack, frames[l]...)
		}
		sums[stageOf(stack)] += int64(s.last(sampleValue)) // a CPU profile has counts, then nanoseconds
	}
	if err != nil {
		return nil, fmt.Errorf("perf: profile: %w", err)
	}
	return sums, nil
}

// message holds the encoded values of a protobuf message, by field number.
type message map[protowire.Number][][]byte

func parseMessage(b []byte) (message, error) {
	m := message{}
	for len(b) > 0 {
		field, kind, size := protowire.ConsumeField(b)
		if size < 0 {
			return nil, errors.New("not a protobuf message")
		}
		_, _, tag := protowire.ConsumeTag(b)
		value := b[tag:size]
		if kind == protowire.BytesType {
			value, _ = protowire.ConsumeBytes(value)
		}
		m[field], b = append(m[field], value), b[size:]
	}
	return m, nil
}

// numbers returns the values of a varint field, whether or not they are packed.
func (m message) numbers(field protowire.Number) (all []uint64) {
	for b := bytes.Join(m[field], nil); ; {
		v, size := protowire.ConsumeVarint(b)
		if size < 0 {
			return all
		}
		all, b = append(all, v), b[size:]
	}
}

// last returns the last value of a varint field, or 0 if it has none.
func (m message) last(field protowire.Number) uint64 {
	if all := m.numbers(field); len(all) > 0 {
		return all[len(all)-1]
	}
	return 0
}
