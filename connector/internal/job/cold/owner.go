package cold

// Claims, which keep two clusters with the same id from deleting each other's objects.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/coldstore"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/store/vfs"
)

// A claim is a random token. The cluster records it in its catalog, and then creates owner/N+1 with it. A
// copy of the cluster does not know the later tokens of the original, nor the original those of the copy. The
// first to find an unknown token creates owner/disputed, which stops both. Stopping only the finder would not
// do: if the copy claims first, that is the original.
//
// So a copy must give the original time to object. Every node reads the claims regularly, and a process
// deletes nothing until its first claim has stood for two such intervals. An original that is down or cut off
// for that long is not protected, because nothing tells that from a cluster that has moved.
//
// The claims also identify the location. A node that does not find the last one sees another location under
// the same name, such as an empty mount point, and must not move files there.
const (
	checkEvery   = 15 * time.Second
	claimStands  = 2*checkEvery + 5*time.Second
	claimRetries = 16 // other nodes of the cluster claim too
)

func ownerDirectory(view *catalog.Snapshot) string { return view.Cluster.ID + "/owner" }

func claimName(view *catalog.Snapshot, number uint64) string {
	return fmt.Sprint(ownerDirectory(view), "/", number)
}

const disputedMark = "disputed"

// watch claims and checks the destinations, and records the objects that reads have found lost. Its requests
// also reveal an outage while nobody reads cold rows.
func (s *Service) watch(ctx context.Context) {
	var checks sync.WaitGroup
	defer checks.Wait()
	watched := map[string]bool{}
	for ; ctx.Err() == nil; wait.Sleep(ctx, time.Second) {
		for _, known := range s.Catalog.Snapshot().ColdStores {
			if !watched[known.To] {
				watched[known.To] = true
				checks.Go(func() { s.watchDestination(ctx, known.To) })
			}
		}
		for _, lost := range s.Cold.TakeLost() {
			to, _ := coldstore.Split(lost.Location)
			if _, err := s.commit(ctx, catalog.NoteCold{To: to, Lost: []catalog.LostObject{lost}}); err != nil {
				s.Logger.Warn("lost object not recorded yet", "object", lost.Location, "error", err) // the next read finds it again
			}
		}
	}
}

func (s *Service) watchDestination(ctx context.Context, to string) {
	for ; ctx.Err() == nil; wait.Sleep(ctx, checkEvery) {
		view := s.Catalog.Snapshot()
		var err error
		switch known, _ := view.ColdStore(to); {
		case !slices.Contains(view.ColdStoresInUse(), known):
			s.Failures.Attempted(coldstore.WorkRead, to, nil)
		case known.Disputed:
			_, _ = s.Cold.ReadSmall(ctx, to, claimName(view, 1)) // the client reports a failure
		default:
			if err = s.confirm(ctx, to); err == nil {
				s.Cold.RetryFailed(ctx, to)
			}
		}
		if errors.Is(err, errDisputed) {
			err = nil // the status has it from the catalog
		}
		s.Failures.Attempted(coldstore.WorkClaim, to, err)
	}
}

// confirm returns an error unless this node sees the cluster's own claims at a destination.
func (s *Service) confirm(ctx context.Context, to string) (err error) {
	if s.claimedAt(to).IsZero() {
		_, err = s.claim(ctx, to)
	} else {
		_, err = s.checkOwner(ctx, to)
	}
	return err
}

func (s *Service) claimedAt(to string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.claimed[to]
}

var (
	errDisputed      = errors.New("see nyala status")
	errOtherLocation = errors.New("so this is not the location with the cluster's objects: check the endpoint, or that all nodes " +
		"have mounted the same directory; only if the prefix was deleted, run nyala unsafe claim-cold")
)

// checkOwner returns the number of the next claim, or an error if another cluster uses the destination.
func (s *Service) checkOwner(ctx context.Context, to string) (next uint64, err error) {
	for view := s.Catalog.Snapshot(); ; {
		known, ok := view.ColdStore(to)
		if !ok {
			return 0, fmt.Errorf("the catalog of node %s does not have %s yet", s.Self.ID, to)
		}
		if known.Disputed {
			return 0, fmt.Errorf("%w: %w", known.Dispute(), errDisputed)
		}
		if next, err = s.readClaims(ctx, view, known); next != 0 || err != nil {
			return next, err
		}
		if view, err = s.latest(ctx); err != nil {
			return 0, err
		}
		if now, _ := view.ColdStore(to); !slices.Equal(now.Tokens, known.Tokens) || now.Disputed {
			continue // the token may be that of another node
		}
		mark := ownerDirectory(view) + "/" + disputedMark // first, so that a crash cannot spare the other cluster
		if err := s.Cold.PutNew(ctx, to, mark, []byte("see nyala status\n")); err != nil && !errors.Is(err, fs.ErrExist) {
			return 0, err
		}
		if view, err = s.commit(ctx, catalog.DisputeCold{To: to, Newest: known.NewestToken()}); err != nil {
			return 0, err
		}
	}
}

// readClaims returns the number of the next claim, or 0 if the destination has something that known lacks.
func (s *Service) readClaims(ctx context.Context, view *catalog.Snapshot, known *catalog.ColdStore) (next uint64, _ error) {
	read := func(name string) (content string, exists bool, _ error) {
		b, err := s.Cold.ReadSmall(ctx, known.To, name)
		if errors.Is(err, fs.ErrNotExist) {
			return "", false, nil
		}
		return string(b), err == nil, err
	}
	if _, disputed, err := read(ownerDirectory(view) + "/" + disputedMark); disputed || err != nil {
		return 0, err
	}
	if written := known.Written; written.Number > 0 {
		if value, _, err := read(claimName(view, written.Number)); err != nil {
			return 0, err
		} else if value != written.Value {
			return 0, fmt.Errorf("it lacks the cluster's claim %s, %w", claimName(view, written.Number), errOtherLocation)
		}
	}
	if newest := known.NewestToken(); newest > known.Written.Number {
		switch value, exists, err := read(claimName(view, newest)); {
		case err != nil:
			return 0, err
		case !exists: // it was recorded, and has not been written
			return newest, nil
		case !slices.Contains(known.Tokens, catalog.ColdToken{Number: newest, Value: value}):
			return 0, nil
		}
	}
	next = known.NewestToken() + 1
	if _, exists, err := read(claimName(view, next)); exists || err != nil {
		return 0, err
	}
	return next, nil
}

// claim writes a new token. It returns a view with everything that was committed before the call.
func (s *Service) claim(ctx context.Context, to string) (view *catalog.Snapshot, err error) {
	pauses := wait.Doubling(10*time.Millisecond, time.Second)
	for range claimRetries {
		var next uint64
		if next, err = s.checkOwner(ctx, to); err != nil {
			return nil, err
		}
		view, err = s.writeClaim(ctx, to, next, false)
		_, rejected := errors.AsType[*catalog.RefusedError](err)
		overtaken := rejected || errors.Is(err, fs.ErrExist) || errors.Is(err, vfs.ErrLocked)
		if !overtaken || !wait.Sleep(ctx, pauses.NextBackOff()) {
			break
		}
	}
	return view, err
}

func (s *Service) writeClaim(ctx context.Context, to string, number uint64, force bool) (*catalog.Snapshot, error) {
	token := catalog.ColdToken{Number: number, Value: rand.Text()}
	view, err := s.commit(ctx, catalog.ClaimCold{To: to, Token: token, Force: force})
	if err != nil {
		return nil, err
	}
	s.reached(PointClaiming)
	if err := s.Cold.PutNew(ctx, to, claimName(view, number), []byte(token.Value)); err != nil {
		return nil, err
	}
	if view, err = s.commit(ctx, catalog.NoteCold{To: to, Written: token}); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.claimed[to].IsZero() {
		s.mu.claimed[to] = time.Now()
	}
	return view, nil
}

// claimToDelete allows the deletion of what was proven garbage before the call. A copy of the cluster that is
// taken later has the same garbage.
func (s *Service) claimToDelete(ctx context.Context, to string) (*catalog.Snapshot, error) {
	if s.claimedAt(to).IsZero() {
		if _, err := s.claim(ctx, to); err != nil {
			return nil, err
		}
	}
	if left := claimStands - time.Since(s.claimedAt(to)); left > 0 && !wait.Sleep(ctx, left) {
		return nil, context.Cause(ctx)
	}
	return s.claim(ctx, to)
}

// serveClaim ends the disputes in favour of this cluster, and accepts the locations that have lost their claims.
func (s *Service) serveClaim(w http.ResponseWriter, r *http.Request) error {
	view, err := s.latest(r.Context())
	if err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "%v", err)
	}
	var out api.ColdClaim
	for _, known := range view.ColdStores {
		if _, err := s.checkOwner(r.Context(), known.To); !errors.Is(err, errDisputed) && !errors.Is(err, errOtherLocation) {
			continue
		}
		if err := s.forceClaim(r.Context(), view, known); err != nil {
			return unavailable(err)
		}
		out.Claimed = append(out.Claimed, known.To)
	}
	return web.WriteJSON(w, out)
}

// forceClaim removes the mark first, because the nodes read it again as soon as the catalog has no dispute.
func (s *Service) forceClaim(ctx context.Context, view *catalog.Snapshot, known *catalog.ColdStore) error {
	if err := s.Cold.Sweep(ctx, known.To, ownerDirectory(view), func(name string) bool { return name == disputedMark }); err != nil {
		return err
	}
	claims, err := s.Cold.Walk(ctx, known.To, ownerDirectory(view), 0)
	if err != nil {
		return err
	}
	newest := known.NewestToken()
	for _, c := range claims {
		number, _ := strconv.ParseUint(c.Name, 10, 63) // any other name counts as 0
		newest = max(newest, number)
	}
	_, err = s.writeClaim(ctx, known.To, newest+1, true)
	return err
}
