// Package routes serves a node's HTTP: to users at its http address, and to other nodes at its peer
// port. Every route is a feature.Route, with the right that it needs and a description for the OpenAPI
// document. The package wraps each in the checks of its right, its parameters and the quorum.
//
// The table_*.go files declare the routes of the node itself, such as those of rows, nodes and the status.
// Each feature declares its own.
//
// A [Server] runs its listeners in goroutines that the node waits for. A request that takes over a
// second has one more, which watches the quorum until the request ends.
package routes
