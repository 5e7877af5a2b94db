package cold

// How a cluster takes a destination over: after a move, a dispute or a recovery.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/web"
	"nyala/internal/wait"
)

// The cluster that takes over will delete what the other one needs, so it first asks for a sign of life. It
// writes a random text to owner/question, and any node of another cluster repeats that in owner/answer. The
// time in a claim would not do, because clocks differ, and because an idle cluster writes no claims.

// answerQuestions gives the signs of life. It has a loop of its own, so that a slow claim cannot delay them.
func (s *Service) answerQuestions(ctx context.Context, to string) {
	var handled string
	for ; ctx.Err() == nil; wait.Sleep(ctx, checkEvery) {
		view := s.Catalog.Snapshot()
		known := view.ColdStoreInUse(to)
		if known == nil || s.isElsewhere(view, known) { // such a copy must not keep the original from continuing
			continue
		}
		question, err := s.readNote(ctx, to, questionFile)
		if err != nil || !question.exists || question.text == handled {
			continue
		}

		// A node without a quorum cannot tell whose question it is. It answers, because that is the safe side.
		asking, cancel := context.WithTimeout(ctx, catalogPatience)
		if latest, err := s.latest(asking); err == nil {
			known, _ = latest.ColdStore(to)
		}
		cancel()
		if question.text != known.Asked {
			err = s.writeNote(ctx, to, answerFile, question.text)
		}
		if err == nil {
			handled = question.text
		}
	}
}

// catalogPatience keeps an answer within claimStands of its question.
const catalogPatience = 5 * time.Second

// aliveError says that another cluster has answered.
type aliveError struct {
	to   string
	site *catalog.ColdSite
}

func (e aliveError) Error() string {
	return fmt.Sprintf("the cluster at %s is running, and needs its objects in %s", e.site, e.to)
}

// awaitSilence returns an aliveError if another cluster with this id uses a destination.
func (s *Service) awaitSilence(ctx context.Context, to string) error {
	question := rand.Text()
	if _, err := s.commit(ctx, catalog.AskCold{To: to, Question: question}); err != nil {
		return err
	}
	if err := s.writeNote(ctx, to, questionFile, question); err != nil {
		return err
	}

	const pause = 5 * time.Second
	for range claimStands / pause {
		if !wait.Sleep(ctx, pause) {
			return context.Cause(ctx)
		}
		answer, err := s.readNote(ctx, to, answerFile)
		if err != nil {
			return err
		}
		if answer.text == question && answer.site != nil {
			return aliveError{to, answer.site}
		}
	}

	// The silence proves nothing if the others could not see the question.
	standing, err := s.readNote(ctx, to, questionFile)
	if err == nil && standing.text != question {
		err = fmt.Errorf("somebody else is claiming %s at the same time", to)
	}
	return err
}

// takeOver makes this cluster the owner of a destination, unless another one answers.
func (s *Service) takeOver(ctx context.Context, to string) error {
	if err := s.awaitSilence(ctx, to); err != nil {
		return err
	}
	if err := s.forceClaim(ctx, to); err != nil {
		return err
	}

	// Until the objects of the other history are marked, those that a purge replaces would be taken for them.
	if _, err := s.sweepDestination(ctx, to, sweepOptions{keeps: true}); err != nil {
		s.Logger.Warn("cold storage not listed yet", "destination", to, "error", err) // the job is due too
	}
	return nil
}

func (s *Service) forceClaim(ctx context.Context, to string) error {
	// This file goes first, because the nodes read it again as soon as the catalog has no dispute.
	if err := s.removeNote(ctx, to, disputedFile); err != nil {
		return err
	}

	files, err := s.Cold.Walk(ctx, to, s.ownerDirectory(), 1)
	if err != nil && !errors.Is(err, place.ErrVersionsHidden) {
		return err
	}
	var newest uint64
	for _, f := range files {
		number, _ := strconv.ParseUint(f.Name, 10, 63) // any other name counts as 0
		newest = max(newest, number)
	}

	// A cluster that has only moved knows the newest claim, so all objects are from its own history.
	last, err := s.readNote(ctx, to, claimFile(newest))
	if err != nil {
		return err
	}
	known, _ := s.Catalog.Snapshot().ColdStore(to)
	token := catalog.ColdToken{Number: newest, Value: last.text}
	isOwn := token == known.Written || slices.Contains(known.Tokens, token)
	return s.writeClaim(ctx, catalog.ClaimCold{To: to, Force: true, Foreign: !isOwn}, max(newest, known.NewestToken())+1)
}

// continueAfterRecovery takes over from the nodes that a recovery has declared lost. If they answer, the
// recovery was a mistake, or was done on a copy of a disk.
func (s *Service) continueAfterRecovery(ctx context.Context, to string) error {
	err := s.takeOver(ctx, to)
	if alive, ok := errors.AsType[aliveError](err); ok {
		known, _ := s.Catalog.Snapshot().ColdStore(to)
		_, err = s.dispute(ctx, known, alive.site)
	}
	return err
}

// serveClaim takes over the destinations that are disputed, belong to other addresses, or have lost their claims.
func (s *Service) serveClaim(w http.ResponseWriter, r *http.Request) error {
	view, err := s.latest(r.Context())
	if err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "%v", err)
	}

	var out api.ColdClaim
	for _, known := range view.ColdStoresInUse() {
		_, err := s.checkOwner(r.Context(), known.To)
		if err == nil {
			continue
		}
		if errors.Is(err, errDisputed) || errors.Is(err, errElsewhere) || errors.Is(err, errOtherLocation) {
			err = s.takeOver(r.Context(), known.To)
		}
		if errors.As(err, new(aliveError)) {
			return web.Errorf(http.StatusConflict, "cold_in_use", "%v, so they were not claimed", err)
		}
		if err != nil {
			return unavailable(err)
		}
		out.Claimed = append(out.Claimed, known.To)
	}
	return web.WriteJSON(w, out)
}
