package backup

// Service, which runs the scheduled backups and reports on them.

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/internal/definition"
	"nyala/connector/internal/peer"
	"nyala/connector/internal/replicas"
	"nyala/connector/internal/system"
	"nyala/connector/internal/vault"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/store"
)

const (
	pollInterval = 2 * time.Second
	listInterval = time.Minute // between listings, which find backups that others have added or deleted
	retryMax     = 5 * time.Minute
	futureMax    = 10 * time.Second // a later backup is from a wrong clock, and must not postpone the next
)

// Options are the dependencies of a Service.
type Options struct {
	System     *system.Group
	Replicas   *replicas.Set
	Peers      *peer.Client
	Definition *definition.Keeper
	Places     place.Options
	Now        func() time.Time // the wall clock that the nodes agree on
	Times      func() catalog.Times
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
		jobs map[configs.Backup]*job // those that this node writes
	}
}

// job is the state of a scheduled backup. Service.mu guards it.
type job struct {
	since   time.Time // when this node became its writer
	last    vault.ID  // "" if there is none
	running bool
	next    time.Time // of the next step
	err     error     // of the last step
	failing time.Time // since when steps have failed
	cancel  context.CancelFunc
}

// New returns a Service.
func New(o Options) *Service {
	s := &Service{Options: o, turn: make(chan struct{}, 1)}
	s.pins.held, s.pins.renewed, s.mu.jobs = map[pinKey]*store.Pin{}, map[string]time.Time{}, map[configs.Backup]*job{}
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

// Run takes the scheduled backups and expires pins, until ctx is done.
func (s *Service) Run(ctx context.Context) {
	var work sync.WaitGroup
	defer work.Wait()
	for wait.Sleep(ctx, pollInterval) {
		s.pins.expire()
		mine := s.mine()
		s.mu.Lock()
		maps.DeleteFunc(s.mu.jobs, func(b configs.Backup, j *job) bool {
			gone := !slices.Contains(mine, b)
			if gone {
				j.cancel()
			}
			return gone
		})
		for _, b := range mine {
			if s.mu.jobs[b] == nil {
				s.mu.jobs[b] = &job{since: time.Now()}
			}
			if j := s.mu.jobs[b]; !j.running && !time.Now().Before(j.next) {
				ctx, cancel := context.WithCancel(ctx)
				j.running, j.cancel = true, cancel
				work.Go(func() { s.finish(b, j, s.step(ctx, b, j)) })
			}
		}
		s.mu.Unlock()
	}
}

// mine lists the backups that this node writes. The vault's lease keeps two leaders apart.
func (s *Service) mine() []configs.Backup {
	return slices.DeleteFunc(slices.Clone(s.Definition.Now().Config.Backups), func(b configs.Backup) bool {
		return b.Node != s.System.Self.Node && (b.Node != "" || !s.System.Leads())
	})
}

// step takes a backup if the destination has none from the current interval.
func (s *Service) step(ctx context.Context, b configs.Backup, j *job) error {
	v, err := s.Open(b.To)
	if err != nil {
		return err
	}
	defer v.Close()
	last, err := s.newest(ctx, v)
	if err != nil {
		return err
	}
	s.mu.Lock()
	j.last, err = last, j.err
	s.mu.Unlock()
	if last != "" && !last.Time().Before(s.Now().Truncate(b.Every).Truncate(time.Second)) {
		if errors.As(err, new(expiryError)) {
			return err
		}
		return nil
	}
	done, err := s.Create(ctx, b.To, &Progress{})
	if err != nil {
		return err
	}
	return s.noteDone(b.To, done)
}

// expiryError stays in the status until the next backup.
type expiryError string

func (e expiryError) Error() string { return string(e) }

// noteDone shows a complete backup in the status, and returns the error of its expiry.
func (s *Service) noteDone(to string, done api.BackupEvent) (err error) {
	if done.Warnings != nil {
		err = expiryError(done.Warnings[0])
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for b, j := range s.mu.jobs {
		if b.To == to {
			j.last = vault.ID(done.Backup.ID)
			j.setError(err)
		}
	}
	return err
}

func (j *job) setError(err error) {
	if j.err == nil {
		j.failing = time.Now()
	}
	j.err = err
}

// finish records the outcome of a step, and schedules the next. Failures double the pause.
func (s *Service) finish(b configs.Backup, j *job, err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		s.Logger.Warn("backup failed", "to", b.To, "error", err)
	}
	now := s.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	pause := listInterval
	if j.setError(err); err != nil {
		pause = min(time.Since(j.failing), retryMax)
	}
	j.cancel()
	j.running, j.next = false, time.Now().Add(min(pause, now.Truncate(b.Every).Add(b.Every).Sub(now)))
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
	now := s.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for b, j := range s.mu.jobs {
		out := api.BackupSchedule{To: b.To, EverySeconds: b.Every.Seconds(), Node: s.System.Self.Node, State: api.ExportWaiting,
			Last: string(j.last), AgeSeconds: time.Since(j.since).Seconds()}
		if j.last != "" {
			out.AgeSeconds = max(0, now.Sub(j.last.Time()).Seconds())
		}
		if j.err != nil {
			out.State, out.FailingSeconds = api.ExportFailed, time.Since(j.failing).Seconds()
			out.Reason, _, _ = strings.Cut(j.err.Error(), "\n")
		} else if j.running {
			out.State = api.ExportRunning
		}
		all = append(all, out)
	}
	return all
}
