package cold

// Claims, which keep two clusters with the same id from deleting each other's objects.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/wait"
	"nyala/store/vfs"
)

// A claim has a random token, the nodes' addresses and the time. The cluster records it in its catalog, and
// then creates owner/N+1 with it.
//
// A copy at other addresses writes no claim, so it neither uploads nor deletes, and the original continues
// (site.go). It stays so until an operator takes the destination over for it (takeover.go). If the copy was
// taken before the first claim, it learns the original's addresses from that claim.
//
// A copy may also have the original's addresses, in another network. But it does not know the later tokens of
// the original, nor the original those of the copy. The first to find an unknown token creates owner/disputed,
// which stops both. Stopping only the finder would not do: if the copy claims first, that is the original. So
// every node reads the claims regularly, and a process deletes nothing until its first claim has stood for two
// such intervals. An original that is down for that long is not protected from such a copy, because nothing
// tells that from a restart.
//
// The tokens also reveal a cluster that has returned to an older state. A claim precedes each upload, so if
// the history that was given up has left objects, it has left unknown tokens too.
//
// Finally, the claims identify the location. A node that does not find the last one sees another location
// under the same name, such as an empty mount point, and must not move files there.
const (
	checkEvery   = 15 * time.Second
	claimStands  = 2*checkEvery + 5*time.Second
	claimRetries = 16 // other nodes of the cluster claim too
)

// The files in the directory owner, besides the claims, whose names are their numbers.
const (
	disputedFile = "disputed"
	copyFile     = "copy"
	questionFile = "question"
	answerFile   = "answer"
)

func (s *Service) ownerDirectory() string { return s.Catalog.Snapshot().Cluster.ID + "/owner" }

func claimFile(number uint64) string { return strconv.FormatUint(number, 10) }

func (s *Service) readNote(ctx context.Context, to, file string) (note, error) {
	content, err := s.Cold.ReadSmall(ctx, to, s.ownerDirectory()+"/"+file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return note{}, nil
	case err != nil:
		return note{}, err
	}
	return parseNote(content), nil
}

// writeNote creates or replaces a file that is no claim.
func (s *Service) writeNote(ctx context.Context, to, file, text string) error {
	return s.Cold.Replace(ctx, to, s.ownerDirectory()+"/"+file, encodeNote(text, s.site(s.Catalog.Snapshot())))
}

func (s *Service) removeNote(ctx context.Context, to, file string) error {
	return s.Cold.Sweep(ctx, to, s.ownerDirectory(), func(name string) bool { return name == file })
}

// claims describes those of this process at one destination.
type claims struct {
	first  time.Time // when the first succeeded
	begun  uint64    // how many have begun
	latest uint64    // the value of begun for the last that succeeded
}

func (s *Service) claimsAt(to string) claims {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.claims[to]
}

func (s *Service) updateClaims(to string, update func(*claims)) claims {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.mu.claims[to]
	update(&c)
	s.mu.claims[to] = c
	return c
}

var (
	errDisputed      = errors.New("see nyala status")
	errRecovered     = errors.New("the cluster was recovered, and takes the location over within a minute unless the lost nodes answer")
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
		if err := s.checkHome(view, known); err != nil {
			return 0, err
		}
		next, foreign, err := s.readClaims(ctx, known)
		if err != nil || !foreign.exists {
			return next, err
		}

		// The token may be that of another node, which this node's catalog lacks.
		if view, err = s.latest(ctx); err != nil {
			return 0, err
		}
		now, _ := view.ColdStore(to)
		if !slices.Equal(now.Tokens, known.Tokens) || now.Disputed {
			continue
		}
		if now.Recovered {
			return 0, fmt.Errorf("%s has later claims: %w", to, errRecovered)
		}

		// A cluster that has never claimed has no objects there, so there is no reason to stop the other one.
		if now.IsUnclaimed() && s.runsApartFrom(view, foreign.site) {
			view, err = s.commit(ctx, catalog.YieldCold{To: to, Owner: *foreign.site})
		} else {
			view, err = s.dispute(ctx, now, foreign.site)
		}
		if err != nil {
			return 0, err
		}
	}
}

// dispute stops this cluster and the other one, whose site may be unknown.
func (s *Service) dispute(ctx context.Context, known *catalog.ColdStore, other *catalog.ColdSite) (*catalog.Snapshot, error) {
	view := s.Catalog.Snapshot()

	// The file comes first, so that a crash cannot spare the other cluster.
	err := s.Cold.PutNew(ctx, known.To, s.ownerDirectory()+"/"+disputedFile, encodeNote("see nyala status", s.site(view)))
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return nil, err
	}
	return s.commit(ctx, catalog.DisputeCold{To: known.To, Newest: known.NewestToken(), Other: other})
}

// readClaims returns the number of the next claim, or else a file that another cluster has written.
func (s *Service) readClaims(ctx context.Context, known *catalog.ColdStore) (next uint64, foreign note, _ error) {
	if written := known.Written; written.Number > 0 {
		claim, err := s.readNote(ctx, known.To, claimFile(written.Number))
		if err != nil {
			return 0, note{}, err
		}
		if claim.text != written.Value {
			return 0, note{}, fmt.Errorf("it lacks the cluster's claim %s/%d, %w", s.ownerDirectory(), written.Number, errOtherLocation)
		}
	}

	// The newest token was recorded, but it may not have been written. Its number is then still free.
	next = known.NewestToken() + 1
	if newest := known.NewestToken(); newest > known.Written.Number {
		switch claim, err := s.readNote(ctx, known.To, claimFile(newest)); {
		case err != nil:
			return 0, note{}, err
		case !claim.exists:
			next = newest
		case !slices.Contains(known.Tokens, catalog.ColdToken{Number: newest, Value: claim.text}):
			return 0, claim, nil
		}
	}
	if next > known.NewestToken() {
		if claim, err := s.readNote(ctx, known.To, claimFile(next)); claim.exists || err != nil {
			return 0, claim, err
		}
	}

	// This file comes last, because it has this cluster's own site if another of its nodes has written it.
	disputed, err := s.readNote(ctx, known.To, disputedFile)
	return next, disputed, err
}

// claim returns once a claim has succeeded that began after the call. Callers that wait together share one.
func (s *Service) claim(ctx context.Context, to string) error {
	called := s.claimsAt(to).begun
	release := s.claiming.Acquire(ctx, to, 1)
	if release == nil {
		return context.Cause(ctx)
	}
	defer release()
	if s.claimsAt(to).latest > called {
		return nil
	}

	var err error
	pauses := wait.Doubling(10*time.Millisecond, time.Second)
	for range claimRetries {
		var next uint64
		begun := s.updateClaims(to, func(c *claims) { c.begun++ }).begun
		if next, err = s.checkOwner(ctx, to); err != nil {
			return err
		}
		if err = s.writeClaim(ctx, catalog.ClaimCold{To: to}, next); err == nil {
			s.updateClaims(to, func(c *claims) { c.latest = begun })
			return nil
		}

		_, rejected := errors.AsType[*catalog.RefusedError](err)
		overtaken := rejected || errors.Is(err, fs.ErrExist) || errors.Is(err, vfs.ErrLocked)
		if !overtaken || !wait.Sleep(ctx, pauses.NextBackOff()) {
			break
		}
	}
	return err
}

// writeClaim completes a claim with a new token, and records and writes it.
func (s *Service) writeClaim(ctx context.Context, claim catalog.ClaimCold, number uint64) error {
	claim.Token = catalog.ColdToken{Number: number, Value: rand.Text()}
	claim.Site = s.site(s.Catalog.Snapshot())
	if _, err := s.commit(ctx, claim); err != nil {
		return err
	}
	s.reached(PointClaiming)

	content := encodeNote(claim.Token.Value, claim.Site)
	if err := s.Cold.PutNew(ctx, claim.To, s.ownerDirectory()+"/"+claimFile(number), content); err != nil {
		return err
	}
	if _, err := s.commit(ctx, catalog.NoteCold{To: claim.To, Written: claim.Token}); err != nil {
		return err
	}

	s.updateClaims(claim.To, func(c *claims) {
		if c.first.IsZero() {
			c.first = time.Now()
		}
	})
	return nil
}

// claimToDelete allows the deletion of what was proven garbage before the call. A copy of the cluster that is
// taken later has the same garbage. It returns a view with everything that was committed before the call.
func (s *Service) claimToDelete(ctx context.Context, to string) (*catalog.Snapshot, error) {
	if s.claimsAt(to).first.IsZero() {
		if err := s.claim(ctx, to); err != nil {
			return nil, err
		}
	}
	if left := claimStands - time.Since(s.claimsAt(to).first); left > 0 && !wait.Sleep(ctx, left) {
		return nil, context.Cause(ctx)
	}
	if err := s.claim(ctx, to); err != nil {
		return nil, err
	}
	return s.latest(ctx)
}
