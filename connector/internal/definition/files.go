package definition

// How the nodes' files become revisions.

import (
	"fmt"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
)

// PlanRevision implements control.Leader.PlanRevision.
//
// While the cluster is managed by files, a change activates when the nodes agree on that table or
// connector, even if their files differ elsewhere. The leader's file is then recorded too.
// Otherwise a node that falls back to the revision would request the earlier settings or retention.
func (k *Keeper) PlanRevision(view *catalog.Snapshot, nodes func() control.Nodes, activating bool) catalog.Command {
	r, d, newest := k.At(view), view.Definition, view.Definition.Newest()
	file := r.File
	agreed := func() bool { return nodes().AllHave(func(l api.Local) bool { return l.File == file.Digest }) }
	switch {
	case file.Digest == "" || r.rejected || view.Rebuild != nil || view.Restore != nil:
	case file.text == newest.Text:
		if d.Ahead && agreed() {
			return catalog.MatchFiles{Revision: newest.Number, Files: file.Digest}
		}
	case d.Ahead:
	case activating && !d.Online || agreed():
		return catalog.Revise{Revision: following(newest, file.text, api.OriginFiles, ""), Files: file.Digest}
	}
	return nil
}

// summaryMax limits the characters of a revision's summary, which is part of the catalog's file.
const summaryMax = 500

// following returns the revision after last.
func following(last catalog.Revision, text, origin, author string) catalog.Revision {
	var each []string
	for _, c := range configs.Changes(last.Text, text) {
		one := fmt.Sprintf("%s %s %s", c.Action, c.Kind, c.Name)
		if c.Action == "change" {
			one += " (" + strings.Join(c.Details, ", ") + ")"
		}
		each = append(each, one)
	}
	summary := []rune(strings.Join(each, "; "))
	if len(summary) > summaryMax {
		summary = append(summary[:summaryMax], '…')
	}
	return catalog.Revision{Number: last.Number + 1, Author: author, Origin: origin, Summary: string(summary), Text: text}
}
