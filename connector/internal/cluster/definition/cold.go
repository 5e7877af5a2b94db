package definition

// Checks the changes of a table's cold setting.

import (
	"context"
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/diskspace"
)

func coldPath(table string, key ...string) []string {
	return append([]string{"tables", table, "range", "cold"}, key...)
}

// coldRejections rejects a setting that would leave the table's objects behind. A rebuild is not needed for
// another one, so this is not among tableRejections.
func coldRejections(spec catalog.TableSpec, t *catalog.Table) []configs.Rejection {
	err := t.CheckCold(spec.Cold)
	if err == nil {
		return nil
	}
	hint := "keep cold as it is, or set cold: none, and change it once nyala status no longer says that rows are returning"
	if t.Cold.None {
		hint = "keep cold: none until nyala status no longer says so"
	}
	return []configs.Rejection{reject(coldPath(t.Name), hint, "%v", err)}
}

// checkCold rejects a new destination that the node's file does not allow, and a return of rows that do not
// fit on the disks.
func (s *Server) checkCold(ctx context.Context, file *configs.Config, w catalog.Wanted, view *catalog.Snapshot) (
	warnings []string, no []configs.Rejection) {
	for _, spec := range w.Tables {
		t, exists := view.Table(spec.Name)
		if exists && t.Cold == spec.Cold {
			continue
		}
		if _, allowed := file.ColdDestination(spec.Cold.To); spec.Cold.Moves() && !allowed {
			no = append(no, reject(coldPath(spec.Name, "to"), "add it to node.destinations in their files, and reload them",
				"the nodes may not move ranges to %s", spec.Cold.To))
		}
		if !exists || !spec.Cold.None || t.ColdDirectory.To == "" {
			continue
		}
		var need diskspace.Replicated // the job checks each tablet again
		nodes := s.Nodes(ctx)
		for _, tablet := range slices.DeleteFunc(view.Offloaded(t), view.IsDropped) {
			size := coldBytes(tablet, nodes.Said)
			need.Once, need.All = need.Once+size, need.All+size*int64(len(tablet.Replicas))
		}
		note, err := need.Check("the return of the cold rows of table "+t.Name, nodes.List())
		if err != nil {
			no = append(no, reject(coldPath(spec.Name), "keep cold as it is", "%v", err))
		} else {
			warnings = append(warnings, note)
		}
	}
	return warnings, no
}

// coldBytes returns the size of a tablet's objects, or 0 if it is awake and none of its nodes responds.
func coldBytes(t *catalog.Tablet, reports map[string]api.Local) (size int64) {
	if t.Asleep != nil {
		return t.Asleep.Cold
	}
	for _, r := range t.Replicas {
		size = max(size, reports[r.Node].Replicas[fmt.Sprint(t.ID)].ColdBytes)
	}
	return size
}
