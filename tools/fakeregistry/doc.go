// Package fakeregistry is a schema registry for tests. It serves on any listener, so it also works
// in a simulated network, and it can inject failures.
package fakeregistry
