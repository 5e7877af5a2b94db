package restore

// Where the cold rowsets of a backup go.

import (
	"context"
	"fmt"
	"io"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/internal/progress"
	"nyala/store"
)

// placeCold decides for each table whether its cold rowsets go to the requested prefix, or to the local
// disks. In the latter case the table keeps its setting if the nodes allow that, and moves them again.
func (p *plan) placeCold(file *configs.Config) error {
	to, used := p.request.ColdTo, false
	if _, allowed := file.ColdDestination(to); to != "" && !allowed {
		return rejected("the nodes may not move ranges to %s: add it to node.destinations in their files, and reload them", to)
	}
	for i := range p.Tables {
		t := &p.Tables[i]
		if to != "" && t.Cold.Moves() {
			t.Cold.To, used = to, true
		} else {
			t.Cold = catalog.Cold{}
		}
		j := slices.IndexFunc(p.definition.Tables, func(o configs.Table) bool { return o.Name == t.Name && o.Range != nil })
		if j < 0 {
			continue
		}
		defined := &p.definition.Tables[j].Range.Cold
		_, allowed := file.ColdDestination(defined.To)
		if t.Cold.Moves() {
			*defined = configs.Cold(t.Cold)
		} else if defined.To != "" && !allowed {
			p.warn("table %s is restored without range.cold, because the nodes may not use %s: see --cold-to", t.Name, defined.To)
			*defined = configs.Cold{}
		}
	}
	if to != "" && !used {
		return rejected("--cold-to has no effect, because no restored table has range.cold")
	}
	return nil
}

// localSize returns what the restored tables need on the disks.
func (p *plan) localSize() (need diskspace.Replicated) {
	for _, table := range p.Tables {
		for _, t := range p.TabletsOf(table.ID) {
			bytes := t.Image.Bytes
			if table.Cold.Moves() {
				bytes -= t.Image.ColdBytes
			}
			if !table.IsSystem() {
				need.Once, need.All = need.Once+bytes, need.All+bytes*int64(table.Replicas)
			}
		}
	}
	return need
}

// suggestColdTo adds a remedy to the error for a lack of space, if some of it is for cold rowsets.
func (p *plan) suggestColdTo(noSpace error) error {
	var cold int64
	for _, table := range p.Tables {
		for _, t := range p.TabletsOf(table.ID) {
			cold += t.Image.ColdBytes
		}
	}
	if cold == 0 || p.request.ColdTo != "" {
		return noSpace
	}
	return fmt.Errorf("%w, or pass --cold-to, which keeps %s of cold ranges off the disks", noSpace, progress.Size(cold))
}

// importCold completes the options of a tablet whose cold rowsets stay cold. The node of its preferred leader
// copies them from the backup.
func (s *staging) importCold(o *store.ImportOptions, table *catalog.Table, t *catalog.SavedTablet) {
	if t.Offloaded == nil {
		return
	}
	o.ColdDirectory = s.current.View.ColdLocation(table, t.ID)
	if t.Leader != s.Self.ID {
		return
	}
	o.PutCold = func(ctx context.Context, f store.ColdFile) error {
		return s.Cold.Put(ctx, f, func(ctx context.Context) (io.ReadCloser, error) { return s.object(ctx, f.Object, 0) })
	}
}
