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

// ServeExempt handles peer.MethodExempt.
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
		if e, err = peer.Call[store.Exemption](ctx, r.Log, other.Node, peer.MethodExempt, q); err == nil {
			return e, nil
		}
		errs = append(errs, err)
	}
	return store.Exemption{}, errors.Join(errs...)
}
