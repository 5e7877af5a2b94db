// Package simulation has only tests. They run complete clusters of package clustertest under
// faults, and check them against a model of what was produced. See docs/internals/testing.md.
package simulation
