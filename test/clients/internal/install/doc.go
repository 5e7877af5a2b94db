// Package install builds the node, and installs the clients outside the checkout, for the tests of
// the clients. Everything is in the test's temporary folders.
package install
