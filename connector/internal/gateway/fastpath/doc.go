// Package fastpath recognizes the statements of the SQL gateway that a node can answer without DuckDB
// reading the table. A node finds rows by their key, and remembers the groups of rows that have not changed.
//
// # From a statement to its rows
//
//  1. Package dialect adapts the statement as it would for DuckDB, with the columns of a remembered
//     schema (planner.go). So both paths start from the same text, and PostgreSQL's rules exist once.
//  2. The literals of its conditions become parameters (shape.go), and DuckDB parses what remains
//     (tree.go). That tree is remembered, so the refresh of a dashboard needs no DuckDB.
//  3. The SELECT that reads the table becomes a request: its WHERE (condition.go, constant.go), and
//     either its groups (groups.go, bucket.go, zone.go) or a few rows in the order of the key (rows.go).
//  4. If each column of the result is one field of the node's response, the rows are only formatted
//     (response.go). Otherwise DuckDB runs the statement on the response instead of the table
//     (finish.go, regroup.go).
//
// The package computes no value itself. It accepts only the nodes, fields and functions that it
// lists, and returns an error for anything else. The gateway then runs the statement in DuckDB, which
// also reports all of the statement's own errors.
//
// # What makes a remembered thing safe
//
// A tree, and the type of an expression, depend only on their text. A schema can be outdated, so each
// request has its tag, and the node rejects another one. The node also checks the token's rights.
//
// The package has no goroutines. Its only lock is that of the Planner's memory.
package fastpath
