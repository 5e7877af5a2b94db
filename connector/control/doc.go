// Package control implements the leaders' reconciliation logic. The leader of the system group
// creates the tables, connectors and ranges that the configuration declares, and activates new
// settings and columns once all nodes have them. The leader of each group reconciles the group's
// membership with the catalog.
//
// Decisions are made by pure functions. They take a view of the catalog, the nodes' own reports and
// the configuration, and return commands, membership changes or status messages. Each has a
// table-driven test.
package control
