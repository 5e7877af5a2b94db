package control

// The work of the system group's leader.

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/wait"
	"nyala/raftlog"
)

// Leader initializes the cluster, creates the tables, ranges and connectors that the configuration
// declares, and activates new settings and columns. Each node runs one, but it acts only while its
// node leads the system group.
//
// Each step is an idempotent command in a log, so the next leader resumes wherever this one
// stopped.
type Leader struct {
	Node    Node
	Cluster string                                 // the cluster's name
	Wanted  func(*catalog.Snapshot) catalog.Wanted // what the definition declares
	Faults  *Faults
	Logger  *slog.Logger
	Now     func() time.Time
	Times   func() catalog.Times // if nil, Now is used for all clocks
	Entropy io.Reader
	// PlanRevision returns the command that records the nodes' files in the catalog, or nil.
	PlanRevision func(view *catalog.Snapshot, nodes func() Nodes) catalog.Command
	// RecordSkips writes what a connector's seeks have skipped to nyala.gaps. It is idempotent.
	RecordSkips func(context.Context, *catalog.Connector) error

	VersionsKept int         // settings versions to keep per connector; 0 means the default
	Reached      func(Point) // called at each failpoint; nil outside of tests

	prepared  map[string]*prepared // by the name of the pending version
	converged *catalog.Snapshot    // the view for which the last plan was empty, or nil
	planned   time.Time            // when that plan was made
}

// An unchanged catalog is planned again because time passes and files are reloaded. With many tables
// that is expensive, so it waits replanPerTable for each.
const replanPerTable, replanMax = 25 * time.Millisecond, 5 * time.Second

// Prefixes of the names of the leader's faults.
const (
	clusterFault       = "cluster"
	ConfigurationFault = "configuration"
	settingsFault      = "settings of "
	columnsFault       = "columns of "
)

// Run loops until ctx is done.
func (l *Leader) Run(ctx context.Context) {
	l.prepared = map[string]*prepared{}
	every(ctx, l.Node, func(view *catalog.Snapshot) {
		system := l.Node.Group(catalog.SystemTablet)
		if !system.IsLeader() {
			for _, kind := range []string{commandFault, ConfigurationFault, settingsFault, columnsFault} {
				l.Faults.Clear(kind) // the current leader reports its own
			}
			l.converged = nil
			return
		}
		if view.Cluster.ID == "" {
			l.initCluster(ctx, system)
		} else if !system.Replaying() && view == l.Node.Catalog() { // an old revision may have a table that was dropped since
			l.followConfiguration(ctx, view)
		}
		l.prepareVersions(ctx, view)
		for _, c := range planForget(view, l.Node.Checkpoint, l.VersionsKept) {
			l.propose(ctx, c)
		}
		changeMembers(ctx, l.Node, l.Logger, system, planFollowers(view, system.Members()))
	})
}

func (l *Leader) propose(ctx context.Context, c catalog.Command) {
	propose(ctx, l.Node, l.Faults, l.Logger, c)
}

// proposePlanned proposes a command that holds only for the newest revision of view.
func (l *Leader) proposePlanned(ctx context.Context, view *catalog.Snapshot, c catalog.Command) {
	fence := catalog.Fenced{Revision: view.Definition.Newest().Number, Command: c}
	if c.Kind() == catalog.KindRevise {
		fence.Layout = view.Layout()
	}
	l.propose(ctx, fence)
}

// initCluster assigns a random id to a new cluster.
func (l *Leader) initCluster(ctx context.Context, system *raftlog.Group) {
	var id [8]byte
	if _, err := io.ReadFull(l.Entropy, id[:]); err != nil {
		l.Faults.Set(clusterFault, fmt.Errorf("connector: id of the cluster: %w", err))
		return
	}
	c := catalog.InitCluster{Name: l.Cluster, ID: hex.EncodeToString(id[:])}
	for _, m := range system.Members() {
		c.System = append(c.System, catalogMember(m))
	}
	l.propose(ctx, c)
}

// followConfiguration proposes the commands that reconcile the catalog with the configuration.
func (l *Leader) followConfiguration(ctx context.Context, view *catalog.Snapshot) {
	if view == l.converged && time.Since(l.planned) < min(replanPerTable*time.Duration(len(view.Tables)), replanMax) {
		return
	}
	l.Faults.Clear(commandFault)             // a command that is no longer planned no longer counts as failing
	if view.Format < catalog.RollingFormat { // a new cluster, or the data of an older release
		if known := l.Node.Nodes(ctx).format(view.Format, catalog.NewestFormat); known >= catalog.RollingFormat {
			l.propose(ctx, catalog.RaiseFormat{Format: known})
		}
		return
	}
	wanted, query := l.Wanted(view), sync.OnceValue(func() Nodes { return l.Node.Nodes(ctx) })
	times := timesOf(l.Times, l.Now)
	for _, c := range view.PlanClocksFor(wanted, times) {
		if lower, ok := c.(catalog.LowerFloor); ok {
			l.Logger.Warn("lowering a retention floor that is in the future; records that were skipped as late stay missing",
				"table", lower.Table)
		}
		l.proposePlanned(ctx, view, c)
	}
	commands, errs := catalog.PlanAt(wanted, view, times)
	leftOut := planLeftOut(wanted, view)
	others := slices.Concat(leftOut, view.PlanRemovals(wanted))
	drops := slices.ContainsFunc(commands, isDrop)
	if view.Format < catalog.NewestFormat || drops || others != nil || slices.ContainsFunc(commands, needsAgreement) {
		nodes := query()
		if at, ok := nodes.DeletionTime(times.Now); drops && ok { // a drop is permanent: read the clocks again
			times.Now = at
			commands, errs = catalog.PlanAt(wanted, view, times)
		} else if drops {
			commands = slices.DeleteFunc(commands, isDrop)
		}
		agreed, faults := nodes.agreed(append(others, afterLeftOut(leftOut, commands)...), Fingerprint(view.Definition.Newest().Text))
		commands, errs = agreed, append(errs, faults...)
		if known := nodes.format(view.Format, catalog.NewestFormat); known > view.Format {
			commands = []catalog.Command{catalog.RaiseFormat{Format: known}} // the new format may allow further commands
		}
	}
	if c := l.PlanRevision(view, query); c != nil {
		commands = []catalog.Command{c} // the others are planned again from the new revision
	}
	l.converged, l.planned = nil, time.Now()
	if len(commands) == 0 {
		l.converged = view
	}
	for _, c := range l.createAtOnce(ctx, view, commands) {
		if isDrop(c) {
			l.reached(RangesDropping)
		}
		l.proposePlanned(ctx, view, c)
		if isDrop(c) {
			l.reached(RangesDropped)
		}
	}
	l.Faults.Set(ConfigurationFault, errors.Join(errs...))
}

// createAtOnce proposes the commands that create tables and connectors concurrently, if there are
// many, and returns the others. They do not depend on each other, because a plan creates no connector
// together with its table.
func (l *Leader) createAtOnce(ctx context.Context, view *catalog.Snapshot, commands []catalog.Command) []catalog.Command {
	creates := func(c catalog.Command) bool {
		return c.Kind() == catalog.KindCreateTable || c.Kind() == catalog.KindSetConnector
	}
	others := slices.DeleteFunc(slices.Clone(commands), creates)
	if len(commands)-len(others) < wait.AtOnce {
		return commands
	}
	each(commands, func(c catalog.Command) {
		if creates(c) {
			l.proposePlanned(ctx, view, c)
		}
	})
	return others
}
