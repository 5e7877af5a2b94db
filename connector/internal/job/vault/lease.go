package vault

// The lease that lets one node at a time change a vault.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nyala/connector/export/place"
	"nyala/internal/wait"
)

const (
	renewEvery   = 5 * time.Second
	heldFor      = 40 * time.Second // after the start of the last renewal
	brokenAfter  = time.Minute      // another node removes a lock that has not changed for this long
	releaseLimit = 3 * time.Second
)

// Lease is the right to write and delete. Without it, one node's expiry would delete the objects
// of another's running backup, which no manifest lists yet.
//
// It is stored in the vault, because several clusters may write there. A node writes its own lock,
// and holds the lease if it then lists no other. Only durations are compared, never clocks.
type Lease struct {
	*Vault
	owner   string
	until   atomic.Pointer[time.Time] // once it has passed, it is never extended
	stop    context.CancelFunc
	renewer sync.WaitGroup
	stored  sync.Map        // the hashes of the objects that are reusable or were written
	adding  wait.Semaphores // by hash: held while Add has the object

	sizes      map[string]int64 // of the objects when the lease began
	encryption string           // of what is written now
}

// Acquire waits for the lease, and calls waiting while another node has it. An owner must not have
// two calls or leases at once.
func (v *Vault) Acquire(ctx context.Context, owner string, waiting func(holder string)) (*Lease, error) {
	l := &Lease{Vault: v, owner: owner}
	for {
		if err := l.renew(ctx); err != nil {
			return nil, err
		}
		locks, err := v.list(ctx, locksDir)
		if err != nil {
			return nil, err
		}
		i := slices.IndexFunc(locks, func(name string) bool { return name != owner && !strings.Contains(name, ".") })
		if i < 0 {
			return l, l.start(ctx)
		}
		waiting(locks[i])
		if err := errors.Join(l.unlock(ctx, owner), l.awaitExpiry(ctx, locks[i])); err != nil {
			return nil, err
		}
		l.until.Store(nil)
	}
}

// awaitExpiry returns when another node's lock is gone, and removes it if it is not renewed.
func (l *Lease) awaitExpiry(ctx context.Context, holder string) error {
	seen, since := "", time.Now()
	for wait.Sleep(ctx, rand.N(2*time.Second)) {
		switch now, err := place.Read(ctx, l.Place, locksDir+"/"+holder); {
		case errors.Is(err, fs.ErrNotExist):
			return nil
		case err != nil:
			return err
		case string(now) != seen:
			seen, since = string(now), time.Now()
		case time.Since(since) > brokenAfter:
			return l.unlock(ctx, holder)
		}
	}
	return context.Cause(ctx)
}

func (l *Lease) start(ctx context.Context) (err error) {
	l.encryption, err = l.encryptionOf(ctx, locksDir+"/"+l.owner)
	ctx, l.stop = context.WithCancel(ctx)
	l.renewer.Go(func() {
		for wait.Sleep(ctx, renewEvery) && l.check() == nil {
			_ = l.renew(ctx) // check reports it if the next ones fail too
		}
	})
	if err == nil {
		l.sizes, err = l.objectSizes(ctx)
	}
	if err != nil {
		l.Release(ctx)
	}
	return err
}

func (l *Lease) renew(ctx context.Context) error {
	until := time.Now().Add(heldFor)
	ctx, cancel := context.WithTimeout(ctx, heldFor/2)
	defer cancel()
	err := place.Write(ctx, l.Place, locksDir+"/"+l.owner, strings.NewReader(fmt.Sprintf("%020d\n", until.UnixNano())))
	if err == nil && (l.until.Load() == nil || l.check() == nil) {
		l.until.Store(&until)
	}
	return err
}

// check must precede each change that another holder could notice.
func (l *Lease) check() error {
	if time.Now().After(*l.until.Load()) {
		return fmt.Errorf("the lock %s could not be renewed for %s", l.URI(locksDir+"/"+l.owner), heldFor)
	}
	return nil
}

func (l *Lease) unlock(ctx context.Context, owner string) error {
	return l.Sweep(ctx, locksDir, func(name string) bool { return name == owner })
}

// Release ends the lease, even if ctx is done.
func (l *Lease) Release(ctx context.Context) {
	l.stop()
	l.renewer.Wait()
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), releaseLimit)
	defer cancel()
	_ = l.unlock(ctx, l.owner) // otherwise the next node waits for brokenAfter
}
