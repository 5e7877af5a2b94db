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
	Entropy io.Reader            // for the id of a new cluster
	// PlanRevision returns the command that records the nodes' files in the catalog, or nil.
	PlanRevision func(view *catalog.Snapshot, nodes func() Nodes) catalog.Command
	// RecordSkips writes what a connector's seeks have skipped to nyala.gaps. It is idempotent.
	RecordSkips func(context.Context, *catalog.Connector) error

	VersionsKept int         // settings versions to keep per connector; 0 means the default
	Reached      func(Point) // called at each failpoint; nil outside of tests

	prepared  map[string]*prepared // by the name of the pending version
	converged *catalog.Snapshot    // the view of the last plan if that plan was empty, and otherwise nil
	planned   time.Time            // when the last plan was made
}

// Even an unchanged catalog has to be planned again, because time passes and files are reloaded.
// That is expensive with many tables, so after an empty plan the leader waits replanPerTable for
// each table, but at most replanMax.
const replanPerTable, replanMax = 25 * time.Millisecond, 5 * time.Second

// Prefixes of the names of the leader's faults.
const (
	clusterFault       = "cluster"
	ConfigurationFault = "configuration"
	settingsFault      = "settings of "
	columnsFault       = "columns of "
)

// Run does a round of work after each change of the catalog, and periodically, until ctx is done.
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

		// The configuration is followed only from the newest view, and not while the log is being
		// replayed. An old view has an old revision, which may declare a table that was dropped
		// since.
		if view.Cluster.ID == "" {
			l.initCluster(ctx, system)
		} else if !system.Replaying() && view == l.Node.Catalog() {
			l.followConfiguration(ctx, view)
		}

		l.prepareVersions(ctx, view)
		for _, command := range planForget(view, l.Node.Checkpoint, l.VersionsKept) {
			l.propose(ctx, command)
		}
		changeMembers(ctx, l.Node, l.Logger, system, planFollowers(view, system.Members()))
	})
}

func (l *Leader) propose(ctx context.Context, c catalog.Command) {
	propose(ctx, l.Node, l.Faults, l.Logger, c)
}

// proposePlanned proposes a command that was planned from view. The definition may get another
// revision before the command is applied, and the catalog then rejects the command as stale. A
// command that stores a revision is also rejected if the view's Layout has changed.
func (l *Leader) proposePlanned(ctx context.Context, view *catalog.Snapshot, command catalog.Command) {
	fence := catalog.Fenced{Revision: view.Definition.Newest().Number, Command: command}
	if command.Kind() == catalog.KindRevise {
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

	command := catalog.InitCluster{Name: l.Cluster, ID: hex.EncodeToString(id[:])}
	for _, member := range system.Members() {
		command.System = append(command.System, catalogMember(member))
	}
	l.propose(ctx, command)
}

// followConfiguration proposes the commands that reconcile the catalog with the configuration. For
// example, if the definition has a new table, one round creates the table, and the next round
// creates its ranges and connectors. A command that fails is not retried here, because the next
// round plans it again.
func (l *Leader) followConfiguration(ctx context.Context, view *catalog.Snapshot) {
	replanAfter := min(replanPerTable*time.Duration(len(view.Tables)), replanMax)
	if view.SameExceptWriters(l.converged) && time.Since(l.planned) < replanAfter {
		return
	}

	// A command that is not planned again must stop counting as failing. This precedes all
	// proposals, so that a command that still fails sets its fault again.
	l.Faults.Clear(commandFault)

	// A new cluster, or the data of an older release, has a format in which the cluster cannot
	// work. Nothing else is planned until that format has been raised.
	if view.Format < catalog.RollingFormat {
		if supported := l.Node.Nodes(ctx).format(view.Format, catalog.NewestFormat); supported >= catalog.RollingFormat {
			l.propose(ctx, catalog.RaiseFormat{Format: supported})
		}
		return
	}

	// The commands for the retention clock and the floors are proposed at once. They are not part
	// of the plan below, which may be held back or replaced.
	wanted := l.Wanted(view)
	times := timesOf(l.Times, l.Now)
	for _, command := range view.PlanClocks(wanted, times) {
		if lower, ok := command.(catalog.LowerFloor); ok {
			l.Logger.Warn("lowering a retention floor that is in the future; records that were skipped as late stay missing",
				"table", lower.Table)
		}
		l.proposePlanned(ctx, view, command)
	}

	// Querying the nodes takes a request to each, so a round does it only on demand, and only once.
	queryNodes := sync.OnceValue(func() Nodes { return l.Node.Nodes(ctx) })
	commands, errs := planAgreed(wanted, view, times, queryNodes)

	// If the nodes' files have to be recorded, that replaces the plan. A new revision would make
	// the other commands stale, so the next round plans them from that revision.
	if record := l.PlanRevision(view, queryNodes); record != nil {
		commands = []catalog.Command{record}
	}

	// Only an empty plan lets the next rounds skip this view. A command that fails leaves the view
	// unchanged, and has to be planned again.
	l.converged = nil
	l.planned = time.Now()
	if len(commands) == 0 {
		l.converged = view
	}

	remaining := l.createAtOnce(ctx, view, commands)
	for _, command := range remaining {
		if isDrop(command) {
			l.reached(RangesDropping)
		}
		l.proposePlanned(ctx, view, command)
		if isDrop(command) {
			l.reached(RangesDropped)
		}
	}
	l.Faults.Set(ConfigurationFault, errors.Join(errs...))
}

// planAgreed plans the commands that reconcile view with wanted, and leaves out those for which the
// nodes are not ready. The errors describe the parts of the definition that cannot be followed.
// They do not keep the commands from being proposed.
func planAgreed(wanted catalog.Wanted, view *catalog.Snapshot, times catalog.Times, queryNodes func() Nodes) ([]catalog.Command, []error) {
	planned, errs := catalog.Plan(wanted, view, times)

	// Plan does not adjust the tables and connectors that the definition lacks. Such a table may
	// need more replicas, and such a connector has to be marked as removed.
	leftOut := planLeftOut(wanted, view)
	forUndefined := slices.Concat(leftOut, view.PlanRemovals(wanted))

	// Most plans are empty or only create ranges, and need no query of the nodes.
	hasDrops := slices.ContainsFunc(planned, isDrop)
	mayRaiseFormat := view.Format < catalog.NewestFormat
	mustAgree := forUndefined != nil || slices.ContainsFunc(planned, needsAgreement)
	if !hasDrops && !mayRaiseFormat && !mustAgree {
		return planned, errs
	}
	nodes := queryNodes()

	// A drop is permanent, so one clock that is ahead must not cause it. The plan is made again
	// with a time that the nodes confirm. Without a quorum there is no such time, and nothing is
	// dropped.
	if hasDrops {
		if confirmed, ok := nodes.DeletionTime(times.Now); ok {
			times.Now = confirmed
			planned, errs = catalog.Plan(wanted, view, times)
		} else {
			planned = slices.DeleteFunc(planned, isDrop)
		}
	}

	// Commands are held back only after that, because a second plan would bring them back.
	candidates := append(forUndefined, afterLeftOut(leftOut, planned)...)
	agreed := nodes.agreed(candidates, Fingerprint(view.Definition.Newest().Text))

	// A newer format may allow further commands, so it is raised first and alone.
	if supported := nodes.format(view.Format, catalog.NewestFormat); supported > view.Format {
		return []catalog.Command{catalog.RaiseFormat{Format: supported}}, errs
	}
	return agreed, errs
}

// createAtOnce speeds up a plan that creates many tables or connectors. It proposes those commands
// concurrently, and returns the others for the caller to propose in order. If there are only a few,
// it proposes nothing and returns all commands.
//
// The order of the creations does not matter, because a plan never creates a connector together
// with its table.
func (l *Leader) createAtOnce(ctx context.Context, view *catalog.Snapshot, commands []catalog.Command) []catalog.Command {
	isCreation := func(c catalog.Command) bool {
		return c.Kind() == catalog.KindCreateTable || c.Kind() == catalog.KindSetConnector
	}
	others := slices.DeleteFunc(slices.Clone(commands), isCreation)
	if len(commands)-len(others) < wait.AtOnce {
		return commands
	}

	each(commands, func(c catalog.Command) {
		if isCreation(c) {
			l.proposePlanned(ctx, view, c)
		}
	})
	return others
}
