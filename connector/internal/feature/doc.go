// Package feature is the boundary between a node and its features, such as backups or rebuilds.
//
// A feature is a package with a constructor and one method. The constructor takes the [Host], which
// has the node's services. The method returns the [Parts] that the feature adds to the node:
//
//	func New(h *feature.Host) *Service { return &Service{Host: h} }
//
//	func (s *Service) Parts() feature.Parts {
//		return feature.Parts{Jobs: s.jobs, Routes: s.routes(), Status: status.Source{Check: check}}
//	}
//
// One line in node/features.go calls the constructor. Neither the HTTP server nor the status knows the
// feature. If it needs another feature, its constructor takes that as a parameter, so that list also
// shows which features depend on each other. Package restore is a complete example.
//
// Features do not add themselves to a global list in init. The order would then depend on imports, and
// the nodes of a test, which share one process, could not have different features.
//
// The package has no goroutine and no lock. The node runs each [Loop], and waits for it.
package feature
