package replay

// What a replay means for the jobs that read Parquet folders.

import (
	"fmt"
	"slices"

	"nyala/configs"
)

// warnOfFolders names the exports whose folders have their markers without the replayed rows. Their
// status shows that only after their next run.
func (r *Replay) warnOfFolders() {
	if r.request.Dry || r.progress.Replayed == 0 {
		return
	}

	defined := r.Definition.Now().Config
	for _, e := range defined.Exports {
		isReplayed := func(k configs.Connector) bool { return k.Table == e.Table && r.judges[k.Name] != nil }
		if e.By != "" && !e.IgnoreChanges && slices.ContainsFunc(defined.Connectors, isReplayed) {
			r.warn(fmt.Sprintf("the folders in %s get the replayed rows only later: to write them now, send POST /api/v1/exports?table=%s",
				e.Location(), e.Table))
		}
	}
}
