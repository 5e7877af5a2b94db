package replicas

// What other nodes may query about this node's replicas.

import (
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/store"
)

var (
	// manifestMethod returns the durable manifest of a group.
	manifestMethod = peer.Method[manifestRequest, Manifest]{Number: 3, Name: "manifest"}
	// restedMethod returns which tablets are ready to sleep.
	restedMethod = peer.Method[restedRequest, restedAnswer]{Number: 4, Name: "rested"}
	// exemptMethod returns the files of a tablet that lack some keys.
	exemptMethod = peer.Method[exemptRequest, store.Exemption]{Number: 14, Name: "exempt"}
	// remnantsMethod returns the files of a tablet with rows that were dead at its horizon.
	remnantsMethod = peer.Method[catalog.TabletID, store.Remnants]{Number: 15, Name: "remnants"}
	// deletesMethod returns when some keys of a tablet may have been deleted.
	deletesMethod = peer.Method[DeletesRequest, store.Deletes]{Number: 16, Name: "deletes"}
)

// PeerCalls returns the handlers of these queries.
func (r *Set) PeerCalls() []peer.Handler {
	return []peer.Handler{
		manifestMethod.Handle(r.ServeManifest),
		restedMethod.Handle(r.ServeRested),
		exemptMethod.Handle(r.ServeExempt),
		remnantsMethod.Handle(r.ServeRemnants),
		deletesMethod.Handle(r.ServeDeletes),
	}
}
