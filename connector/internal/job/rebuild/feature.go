package rebuild

// What rebuilds add to a node. Package definition begins and cancels them.

import (
	"time"

	"nyala/connector/internal/feature"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/status"
)

const workRebuild = "rebuild"

var workKinds = map[string]status.WorkKind{
	workRebuild: {What: "rebuilding table", After: 30 * time.Second, Expiry: 2 * time.Minute,
		Remedy: "it is retried until nyala table cancel-rebuild"},
}

// New returns the Rebuilder of a node.
func New(h *feature.Host, replayer *replay.Replayer) *Rebuilder {
	r := &Rebuilder{Host: h, writer: h.Router.Writer(), replayer: replayer}
	r.writer.EntryRows = h.EntryRows
	return r
}

// Parts implements feature.Feature.
func (r *Rebuilder) Parts() feature.Parts {
	return feature.Parts{Jobs: r.jobs, Status: status.Source{Work: workKinds}}
}
