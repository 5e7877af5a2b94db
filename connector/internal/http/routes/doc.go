// Package routes serves a node's HTTP: to users at its http address, and to other nodes at its peer
// port. Every route is a row of one table in routes.go, with the right that it needs, and
// operations.go describes it for the OpenAPI document and the check of its parameters. The package also
// implements the routes that administer nodes, tables, tablets and exports.
//
// A [Server] runs its listeners in goroutines that the node waits for. A request that takes over a
// second has one more, which watches the quorum until the request ends.
package routes
