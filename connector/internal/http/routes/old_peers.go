package routes

// The routes between nodes that release 0.7.0 also requests at the http address.

import (
	"nyala/connector/internal/access"
	"nyala/connector/internal/feature"
	"nyala/connector/live"
)

// oldPeerRoutes returns the routes that a rolling upgrade from 0.7.0 needs in a cluster without an access
// section. Once a peer port has failed, as in every restart, a node of that release uses the http address
// for a minute. Without these routes, it would take an upgraded node for down, and fail to read its replicas.
//
// Users can reach that address too, so the reads pass admission control.
func (s *Routes) oldPeerRoutes() []feature.Route {
	route := func(path string, serve feature.Handler) feature.Route {
		return feature.Route{At: feature.Fallback, Need: access.Node, Pattern: "GET " + path, Serve: serve}
	}
	return []feature.Route{
		route("/internal/v1/local", s.getLocal),
		route("/internal/v1/tablets/{tablet}/rows", s.Reader.ServeTabletRowsAdmitted),
		route("/internal/v1/tablets/{tablet}/ledger", s.Reader.ServeTabletLedger),
		route(live.PiecePath, s.admitted(s.Engines.ServePiece)),
		route(live.ListingPath, s.Engines.ServeListing),
		route(live.KeepPath, s.Engines.ServeKeep),
	}
}
