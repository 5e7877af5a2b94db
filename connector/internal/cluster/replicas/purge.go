package replicas

// Finds the files of a tablet that a purge need not rewrite.

import (
	"context"
	"errors"
	"fmt"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/store"
)

type exemptRequest struct {
	Tablet catalog.TabletID `json:"tablet"`
	Keys   [][]byte         `json:"keys"`
}

// ServeExempt handles exemptMethod.
func (r *Set) ServeExempt(ctx context.Context, q exemptRequest) (store.Exemption, error) {
	tablet, err := r.OpenTablet(q.Tablet)
	if err != nil {
		return store.Exemption{}, err
	}
	return tablet.Exempt(ctx, q.Keys)
}

// Exempt calls store.Tablet.Exempt on a voter, if possible the local one. It does not wake the tablet.
func (r *Set) Exempt(ctx context.Context, t *catalog.Tablet, keys [][]byte) (e store.Exemption, err error) {
	q, errs := exemptRequest{t.ID, keys}, []error{fmt.Errorf("connector: tablet %d: no replica has searched its files", t.ID)}
	if own, here := t.Replica(r.self); here && own.Voter {
		if e, err = r.ServeExempt(ctx, q); err == nil {
			return e, nil
		}
		errs = append(errs, err)
	}
	for _, other := range t.Replicas {
		if !other.Voter || other.Node == r.self.Node {
			continue
		}
		if e, err = exemptMethod.Call(ctx, r.Log, other.Node, q); err == nil {
			return e, nil
		}
		errs = append(errs, err)
	}
	return store.Exemption{}, errors.Join(errs...)
}

// ServeRemnants handles remnantsMethod.
func (r *Set) ServeRemnants(_ context.Context, id catalog.TabletID) (store.Remnants, error) {
	tablet, err := r.OpenTablet(id)
	if err != nil {
		return store.Remnants{}, err
	}
	return tablet.Remnants(), nil
}

// Remnants combines those of all voters that respond, because any of them may have served the search.
// It does not wake the tablet. known is false if none responds.
func (r *Set) Remnants(ctx context.Context, t *catalog.Tablet) (all store.Remnants, known bool) {
	var voters []string
	for _, replica := range t.Replicas {
		if replica.Voter {
			voters = append(voters, replica.Node)
		}
	}
	responses, _ := peer.QueryEach(ctx, voters, peer.CallLimit, func(ctx context.Context, node string) (store.Remnants, error) {
		if node == r.self.Node {
			return r.ServeRemnants(ctx, t.ID)
		}
		return remnantsMethod.Call(ctx, r.Log, node, t.ID)
	})
	for _, node := range voters {
		all = all.And(responses[node])
	}
	return all, len(responses) > 0
}
