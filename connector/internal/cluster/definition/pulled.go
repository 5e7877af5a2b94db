package definition

// The check that a file from nyala config pull undoes no later revision.

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/access"
)

// pulledHeader matches what nyala config pull prints first, after any comments of the user. The
// second line is there if an earlier revision was pulled, in order to undo those up to that one.
var pulledHeader = regexp.MustCompile(`\A(?:\s*#.*\n)*?\s*# revision (\d+)\r?\n(?:# pulled at revision (\d+)\r?\n)?`)

// sourceOf returns catalog.Revision.Source for a request with a configs.Submission.Source.
func sourceOf(ctx context.Context, file string) string {
	if file == "" {
		return ""
	}
	return control.Fingerprint(access.Name(ctx) + "\n" + file)
}

// pipedSource returns the source of a pulled file that arrives without a path. If its author has
// applied files since that pull, it counts as the first of them, after a filter such as sed.
func pipedSource(ctx context.Context, file string, revisions []catalog.Revision) (source string) {
	pulled, ok := pulledAt(file)
	for _, r := range revisions {
		if ok && r.Number > pulled && r.Author == access.Name(ctx) {
			source = cmp.Or(source, r.Source)
		}
	}
	return source
}

// pulledAt returns the revision that was the newest when a file was pulled.
func pulledAt(file string) (revision uint64, ok bool) {
	header := pulledHeader.FindStringSubmatch(file)
	if header == nil {
		return 0, false
	}
	revision, _ = strconv.ParseUint(cmp.Or(header[2], header[1]), 10, 64) // too large a number is the largest
	return revision, true
}

// undoRejections rejects a pulled file that would undo revisions which it has not seen. Those are the
// ones after its pull, and after the last one that was made from it. next is its stored text.
func undoRejections(file, source, next string, revisions []catalog.Revision) []configs.Rejection {
	pulled, ok := pulledAt(file)
	if !ok || len(revisions) == 0 {
		return nil
	}
	var seen catalog.Revision
	unseen := revisions
	for i, r := range revisions {
		if r.Number <= pulled || source != "" && r.Source == source {
			seen, unseen = r, revisions[i+1:]
		}
	}
	if len(unseen) == 0 || onlyCreated(revisions, max(seen.Number, pulled)) {
		return nil
	}
	known, wanted, newest := configs.Settings(seen.Text), configs.Settings(next), configs.Settings(revisions[len(revisions)-1].Text)
	lost := seen.Text == "" && (pulled > 0 || unseen[0].Number > 1) // so it is unknown who changed what
	var undone []string
	before := known
	for _, r := range unseen {
		after := configs.Settings(r.Text)
		// Without a source, an applied revision may be from this file, so only a return to the old
		// value counts.
		foreign := r.Source != "" && source != "" || r.Origin != api.OriginApply && r.Origin != api.OriginRebuild
		keys := differing(newest, wanted, func(key string) bool {
			stillChanged := before[key] != after[key] && after[key] == newest[key] && after[key] != known[key]
			return lost || stillChanged && (foreign || wanted[key] == known[key])
		})
		before = after
		if len(keys) > 0 && r.Origin != api.OriginUpgrade {
			undone = append(undone, fmt.Sprintf("revision %d (%s)", r.Number, strings.Join(keys[:min(len(keys), faultsMax)], ", ")))
		}
	}
	if undone == nil {
		return nil
	}
	const hint = `run nyala config pull again and repeat your edits, or delete the line "# revision" to undo it`
	return []configs.Rejection{reject(nil, hint,
		"the file was pulled at revision %d, and would undo %s", pulled, strings.Join(undone[max(0, len(undone)-faultsMax):], "; "))}
}

// differing lists the selected settings that differ, except those of an object that only one side has.
func differing(a, b map[string]string, selected func(key string) bool) []string {
	both := maps.Clone(a)
	maps.Copy(both, b)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(both)), func(key string) bool {
		object, _, isPart := strings.Cut(key, ": ")
		return a[key] == b[key] || !selected(key) || isPart && a[object] != b[object] && selected(object)
	})
}
