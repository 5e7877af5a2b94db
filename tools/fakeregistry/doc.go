// Package fakeregistry is a schema registry for tests. It serves on any listener, so that it also runs
// in a simulated network, and it fails on demand.
package fakeregistry
