package backup

// Service, which runs the scheduled backups and reports on them.

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/vault"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/store"
)

const (
	firstDelay   = 2 * time.Second // so that a new cluster has its tables
	listInterval = time.Minute     // between listings, which find backups that others have added or deleted
	retryMax     = 5 * time.Minute
	futureMax    = 10 * time.Second // a later backup is from a wrong clock, and must not postpone the next
)

// Options are the dependencies of a Service.
type Options struct {
	System     *system.Group
	Runner     *job.Runner
	Replicas   *replicas.Set
	Peers      *peer.Client
	Definition *definition.Keeper
	OptionsOf  func(configs.Connector) (ingest.Options, error)
	Places     place.Options
	Now        func() time.Time // the wall clock that the nodes agree on
	Times      func() catalog.Times
	Order      func([]catalog.Replica) []catalog.Replica // returns a copy, with the best to read from first
	Logger     *slog.Logger
	Reached    func(point string) // called at each failpoint; only tests set it
}

// Service takes a node's backups, and serves its replicas to those of other nodes.
type Service struct {
	Options
	pins    pins
	turn    chan struct{} // a lock, held during a backup
	damaged sync.Map      // the tablets for which the next backup tries a random replica
	mu      struct {
		sync.Mutex
		seen map[string]listing // by destination
	}
}

// listing is what this node has last seen at a scheduled destination.
type listing struct {
	last     vault.ID  // "" if there is none
	at       time.Time // by the monotonic clock
	interval time.Time // the start of the schedule's interval then
	expiry   error     // why the last backup did not delete the expired ones
}

// New returns a Service.
func New(o Options) *Service {
	s := &Service{Options: o, turn: make(chan struct{}, 1)}
	s.pins.held, s.pins.renewed, s.mu.seen = map[pinKey]*store.Pin{}, map[string]time.Time{}, map[string]listing{}
	return s
}

func (s *Service) reached(point string) {
	if s.Reached != nil {
		s.Reached(point)
	}
}

// Open opens a destination if the node's file allows it, with that file's S3 settings.
func (o *Options) Open(to string) (*vault.Vault, error) {
	s3, allowed := o.Definition.Now().File.Config.DestinationAt(to)
	if !allowed {
		return nil, web.Errorf(http.StatusBadRequest, "destination_not_allowed",
			"node %s may not use %s: add it to node.destinations in the nodes' files, and reload them", o.System.Self.Node, to)
	}
	return vault.Open(configs.Destination{To: to, S3: s3}, o.Places)
}

// Latest returns a view with everything committed, of a cluster that is ready for backups.
func (o *Options) Latest(ctx context.Context) (*catalog.Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*o.System.Timeout())
	defer cancel()
	view, err := o.System.Latest(ctx)
	if err != nil {
		return nil, err
	}
	if len(view.Tables) < len(catalog.SystemTables(1)) {
		return nil, web.Errorf(http.StatusConflict, "not_ready", "the system tables do not exist yet: wait until the cluster is healthy")
	}
	return view, nil
}

// ExpirePins releases the pins of backups whose node was lost, until ctx is done.
func (s *Service) ExpirePins(ctx context.Context) {
	for wait.Sleep(ctx, pinRenewal) {
		s.pins.expire()
	}
}

// Jobs implements job.Source. The vault's lease keeps two leaders apart.
func (s *Service) Jobs(view *catalog.Snapshot) (jobs []job.Spec) {
	for _, b := range s.Definition.At(view).Config.Backups {
		spec := specOf(b.To)
		spec.Node, spec.Config, spec.Delay, spec.Every, spec.RetryMax = b.Node, b, firstDelay, b.Every, min(retryMax, b.Every)
		spec.Step = func(ctx context.Context, a *job.Attempt) error { return s.step(ctx, b, &a.Progress) }
		spec.Due = func() bool {
			l := s.note(b.To, func(*listing) {})
			return time.Since(l.at) >= listInterval || !l.interval.Equal(s.Now().Truncate(b.Every))
		}
		jobs = append(jobs, spec)
	}
	return jobs
}

func specOf(to string) job.Spec {
	return job.Spec{Kind: catalog.JobBackup, Key: job.KeyOf(to), Subject: to}
}

// note changes what is known of a destination, and returns the result.
func (s *Service) note(to string, change func(*listing)) listing {
	s.mu.Lock()
	defer s.mu.Unlock()
	l := s.mu.seen[to]
	change(&l)
	s.mu.seen[to] = l
	return l
}

// step takes a backup if the destination has none from the current interval.
func (s *Service) step(ctx context.Context, b configs.Backup, p *job.Progress) error {
	v, err := s.Open(b.To)
	if err != nil {
		return err
	}
	defer v.Close()
	last, err := s.newest(ctx, v)
	if err != nil {
		return err
	}
	interval := s.Now().Truncate(b.Every)
	seen := s.note(b.To, func(l *listing) { l.last, l.at, l.interval = last, time.Now(), interval })
	if last != "" && !last.Time().Before(interval.Truncate(time.Second)) {
		return seen.expiry
	}
	done, err := s.Create(ctx, b.To, p)
	if err != nil {
		return err
	}
	return s.noteDone(b.To, done)
}

// noteDone shows a complete backup in the status, and returns the error of its expiry. That stays
// until the next backup.
func (s *Service) noteDone(to string, done api.BackupEvent) (err error) {
	if done.Warnings != nil {
		err = errors.New(done.Warnings[0])
	}
	s.note(to, func(l *listing) { l.last, l.expiry = vault.ID(done.Backup.ID), err })
	return err
}

// newest returns this cluster's newest backup, or "".
func (s *Service) newest(ctx context.Context, v *vault.Vault) (last vault.ID, _ error) {
	ids, err := v.IDs(ctx)
	for _, id := range ids {
		if id.Of(s.System.Catalog.Snapshot().Cluster) && id.Time().Sub(s.Now()) < futureMax {
			last = id
		}
	}
	return last, err
}

// Status lists the backups that this node writes.
func (s *Service) Status() (all []api.BackupSchedule) {
	for _, b := range s.Definition.Now().Config.Backups {
		j, mine := s.Runner.State(new(specOf(b.To)).ID())
		if !mine {
			continue
		}
		seen := s.note(b.To, func(*listing) {})
		out := api.BackupSchedule{To: b.To, EverySeconds: b.Every.Seconds(), Node: s.System.Self.Node, State: api.ExportWaiting,
			Last: string(seen.last), AgeSeconds: time.Since(j.Since).Seconds()}
		out.None = seen.last == "" && !seen.at.Before(j.Since) // another node may have written since an earlier listing
		if seen.last != "" {
			out.AgeSeconds = max(0, s.Now().Sub(seen.last.Time()).Seconds())
		}
		if j.Err != nil {
			out.State, out.FailingSeconds = api.ExportFailed, time.Since(j.Failing).Seconds()
			out.Reason, _, _ = strings.Cut(j.Err.Error(), "\n")
		} else if j.Running {
			out.State = api.ExportRunning
		} else if j.Cancelled {
			out.Reason = "its last run was cancelled: nyala backup create takes one now"
		}
		all = append(all, out)
	}
	return all
}
