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
	"nyala/connector/internal/cluster/probe"
	"nyala/connector/internal/progress"
	"nyala/store"
)

// placeCold decides for each table whether its cold rowsets go to the requested prefix, or to the local
// disks. In the latter case the table keeps its setting if the nodes allow that, and moves them again.
func (p *plan) placeCold(file *configs.Config, unfit func(to string) error) error {
	to, used := p.request.ColdTo, false
	if _, allowed := file.ColdDestination(to); to != "" && !allowed {
		return rejected("the nodes may not move ranges to %s: add it to node.destinations in their files, and reload them", to)
	}
	if to != "" {
		if err := unfit(to); err != nil {
			return rejected("--cold-to: %s cannot be used %v", to, err)
		}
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
		if t.Cold.Moves() {
			*defined = configs.Cold(t.Cold)
		} else if defined.To != "" {
			p.keepCold(t.Name, defined, file, unfit)
		}
	}
	if to != "" && !used {
		return rejected("--cold-to has no effect, because no restored table has range.cold")
	}
	return nil
}

// keepCold removes a table's setting unless the nodes can use its destination. The restore does not need
// that destination, which may have been lost together with the original cluster.
func (p *plan) keepCold(table string, defined *configs.Cold, file *configs.Config, unfit func(to string) error) {
	if _, allowed := file.ColdDestination(defined.To); !allowed {
		p.warn("table %s is restored without range.cold, because the nodes may not use %s: see --cold-to", table, defined.To)
		*defined = configs.Cold{}
	} else if err := unfit(defined.To); err != nil {
		p.warn("table %s is restored without range.cold, because %s cannot be used %v", table, defined.To, err)
		*defined = configs.Cold{}
	}
}

// coldProbe returns a function that has all nodes test a destination once, and returns why it cannot be used.
func (s *Service) coldProbe(ctx context.Context, p *plan) func(to string) error {
	unfit := map[string]error{}
	return func(to string) error {
		if _, tested := unfit[to]; !tested {
			q := probe.Request{Location: to, Cold: true}
			outcome := s.Changes.Prober.Probe(ctx, q, "", s.Cluster.Nodes(ctx))
			unfit[to] = outcome.Unfit
			for _, warning := range outcome.Warnings(q) {
				p.warn("%s", warning)
			}
		}
		return unfit[to]
	}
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
