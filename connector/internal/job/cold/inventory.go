package cold

// Asks all replicas of tablets for their rowsets, which is the proof that an object is garbage.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"nyala/connector/catalog"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
)

var inventoryCall = call[inventoryRequest, []inventory]{"inventory", (*Service).takeInventories}

// inventoriesAtOnce is the number of tablets in a request.
const inventoriesAtOnce = 64

type inventoryRequest struct {
	Member  catalog.Member     `json:"member"`
	Tablets []catalog.TabletID `json:"tablets"`
	// Settle makes a running replica flush and truncate its log, so that its answer is final.
	Settle bool `json:"settle,omitempty"`
}

// inventory is the answer of one replica.
type inventory struct {
	store.Inventory
	Final bool   `json:"final,omitempty"` // the replica can never return to an earlier manifest
	Error string `json:"error,omitempty"`
}

func (s *Service) takeInventories(ctx context.Context, q inventoryRequest) (answers []inventory, _ error) {
	if q.Member != s.System.Self {
		return nil, errors.New("it has lost its data")
	}
	for _, id := range q.Tablets {
		a, err := s.takeInventory(ctx, id, q.Settle)
		if err != nil {
			a.Error = err.Error()
		}
		answers = append(answers, a)
	}
	return answers, nil
}

func (s *Service) takeInventory(ctx context.Context, id catalog.TabletID, settle bool) (a inventory, _ error) {
	tablet, err := s.Replicas.OpenTablet(id) // which fails during a repair
	if err != nil {
		return a, err
	}
	if a.Inventory, err = tablet.Inventory(); err != nil {
		return a, err
	}
	isFinal := func() bool { return s.Raft.Begin(raftlog.GroupID(id)) > a.Executed }
	if running := s.Replicas.Get(id); settle && running != nil && !isFinal() {
		ctx, cancel := context.WithTimeout(ctx, 2*s.System.Timeout())
		defer cancel()
		err := tablet.FlushCommitted(ctx) // after a failure, the answer is not final
		for running.Group.Cut(); err == nil && !isFinal() && wait.Sleep(ctx, poll/10); {
		}
	}
	_, err = tablet.Inventory() // a repair may have replaced the manifest since
	a.Final = isFinal() && err == nil
	return a, nil
}

// survey has the answers of a tablet's replicas, including those that are joining or leaving.
type survey struct {
	tablet  *catalog.Tablet
	answers []inventory // of those that have answered
	failure error       // of one that has not, or nil
}

// survey asks the replicas of tablets.
func (s *Service) survey(ctx context.Context, view *catalog.Snapshot, tablets []*catalog.Tablet, settle bool) map[catalog.TabletID]*survey {
	surveys, byMember := map[catalog.TabletID]*survey{}, map[catalog.Member][]catalog.TabletID{}
	for _, t := range tablets {
		surveys[t.ID] = &survey{tablet: t}
		for _, r := range t.Replicas {
			if isDown(view, r) {
				surveys[t.ID].failure = fmt.Errorf("node %s is down", r.Node)
			} else {
				byMember[r.Member] = append(byMember[r.Member], t.ID)
			}
		}
	}
	var mu sync.Mutex // for surveys
	members := slices.Collect(maps.Keys(byMember))
	wait.Each(members, len(members), func(m catalog.Member) {
		var answers []inventory
		var err error
		for ids := range slices.Chunk(byMember[m], inventoriesAtOnce) {
			if err == nil { // a node that hangs must not take a minute for each request
				answers, err = s.ask(ctx, inventoryRequest{m, ids, settle})
			}
			mu.Lock()
			for i, id := range ids {
				v := surveys[id]
				switch {
				case err != nil:
					v.failure = fmt.Errorf("node %s: %w", m.Node, err)
				case answers[i].Error != "":
					v.failure = fmt.Errorf("node %s: %s", m.Node, answers[i].Error)
				default:
					v.answers = append(v.answers, answers[i])
				}
			}
			mu.Unlock()
		}
	})
	return surveys
}

func (s *Service) ask(ctx context.Context, q inventoryRequest) ([]inventory, error) {
	ctx, cancel := context.WithTimeout(ctx, replicaLimit)
	defer cancel()
	answers, err := inventoryCall.send(ctx, s, q.Member.Node, q)
	if err == nil && len(answers) != len(q.Tablets) {
		err = errors.New("response has the wrong length")
	}
	return answers, err
}

// proves reports whether something holds permanently on all replicas. The caller must then check isCurrent.
func (v *survey) proves(holds func(*inventory) bool) bool {
	return v.failure == nil && !slices.ContainsFunc(v.answers, func(a inventory) bool { return !a.Final || !holds(&a) })
}

// any reports whether something holds on a replica that has answered.
func (v *survey) any(holds func(*inventory) bool) bool {
	return slices.ContainsFunc(v.answers, func(a inventory) bool { return holds(&a) })
}

// isCurrent reports whether the tablet has had no other replicas since they were asked. One that joined may
// have copied a manifest before its sender answered. view must have all that was committed before the last
// answer.
func (v *survey) isCurrent(view *catalog.Snapshot) bool {
	now, ok := view.Tablet(v.tablet.ID)
	return ok && now.MembersIndex == v.tablet.MembersIndex && slices.Equal(now.Replicas, v.tablet.Replicas)
}

// coldFiles lists the objects that any replica reads.
func (v *survey) coldFiles() (files []store.ColdFile) {
	seen := map[string]bool{}
	for _, a := range v.answers {
		for _, f := range a.Cold {
			if !seen[f.Location] {
				seen[f.Location], files = true, append(files, f)
			}
		}
	}
	return files
}
