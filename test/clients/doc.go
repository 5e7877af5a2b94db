// Package clients installs the Go and the Python client outside the checkout, and runs them against a
// secured cluster whose nodes are killed. Its tests have the build tag foreign: make test-clients.
//
// The folder checks has one program in each language. Its first argument selects a check.
package clients
