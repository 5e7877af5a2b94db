package definition

// Connectors that begin to merge into counters which they have overwritten so far.

import (
	"fmt"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/catalog"
)

// lateMergeWarnings lists those connectors. Nothing else would show that the totals are wrong, because
// nyala verify expects what each record did with the settings of its time.
func lateMergeWarnings(current, next *configs.Config, view *catalog.Snapshot) (list []string) {
	for _, k := range next.Connectors {
		i := slices.IndexFunc(current.Connectors, func(o configs.Connector) bool { return o.Name == k.Name })
		if i < 0 || k.Write != configs.WriteMerge || current.Connectors[i].Write == configs.WriteMerge {
			continue
		}
		if known, _ := view.Connector(k.Name); len(known.Topics) == 0 {
			continue // it has read nothing yet
		}

		// A counter that is added now starts with the next record anyway.
		old := current.Connectors[i]
		var counters []string
		for _, c := range current.TableOf(old).Columns {
			if c.Merge != "" {
				counters = append(counters, c.Name)
			}
		}

		if counters != nil {
			list = append(list, fmt.Sprintf("connector %s merges only from now on. It had write: %s, so the stored values of %s lack the "+
				"earlier records of each key: to correct them, read the topics into a new table",
				k.Name, old.Write, strings.Join(counters, ", ")))
		}
	}
	return list
}
