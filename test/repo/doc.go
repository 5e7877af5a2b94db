// Package repo tests the repository itself: imports, dependencies, links, style, and that the manual
// lists every route, setting and metric. The tests run in the repository's root.
package repo
